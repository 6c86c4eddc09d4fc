package io.flotilla.node.rdbimport;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.ImportKeys;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Loads keys that are too large for one RESTORE, in chunks from {@link LargeValueSplitter}.
 *
 * <p>A value is assembled under a temporary name in the same slot, {@code flotilla:import:…}, and
 * renamed at the end in the same log entry that sets its expiration time, so clients never see a
 * partial value. The temporary name is random for each attempt, and the key expires an hour after
 * its last chunk. Leftovers thus disappear automatically, and a delayed chunk with an unknown
 * outcome does no harm: if a chunk is not idempotent, the value restarts under a new name. The last
 * entry is
 *
 * <pre>
 *   PERSIST or PEXPIREAT name · RENAME name key          (REPLACE)
 *   PERSIST or PEXPIREAT name · RENAMENX name key · DEL name
 * </pre>
 *
 * <p>If its outcome is unknown, it is resent; "no such key" then does not show whether it was
 * applied, so the key is compared or, with REPLACE, loaded again.
 *
 * <p>The temporary key can be evicted or deleted between two chunks. The next chunk would then
 * recreate it without a TTL. So each chunk after the first ends with {@code PEXPIRE name … XX} and
 * {@code PEXPIRE name 0 NX}, which detect and delete such a key, and the value restarts.
 *
 * <p>{@link #loadPacked} sends a collection's elements as packed parts instead of commands.
 */
final class LargeKeyLoader {
  /** TTL of the temporary key of an unfinished value. */
  private static final long TEMP_KEY_TTL_MILLIS = Duration.ofHours(1).toMillis();

  /** How often a value's temporary key may disappear before the import stops. */
  private static final int MAX_TEMP_KEY_LOSSES = 5;

  /** Packed parts are not idempotent, so after this many restarts a value is sent as commands. */
  private static final int MAX_PACKED_ATTEMPTS = 3;

  /** A non-idempotent chunk has an unknown outcome, so the value must restart. */
  private static final class OutcomeUnknown extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  /**
   * The shard rejected a packed part or RESTORE with APPEND, but may accept other commands: it is
   * still at the previous feature level, or decoding the payload exceeds a limit on one command.
   */
  private static final class AppendRejected extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  /** The temporary key disappeared between two chunks. */
  private static final class TempKeyLost extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  private final int database;
  private final ShardLeaders leaders;
  private final Supplier<ClusterView> view;
  private final ConflictPolicy conflicts;
  private final LongSupplier wallMillis;
  private final Consumer<String> onWait;

  /** Creates a loader for the keys of one database. */
  LargeKeyLoader(
      int database,
      ShardLeaders leaders,
      Supplier<ClusterView> view,
      ConflictPolicy conflicts,
      LongSupplier wallMillis,
      Consumer<String> onWait) {
    this.database = database;
    this.leaders = leaders;
    this.view = view;
    this.conflicts = conflicts;
    this.wallMillis = wallMillis;
    this.onWait = onWait;
  }

  /**
   * Loads and counts one key. Blocks until it is acknowledged.
   *
   * @param onChunk runs on the calling thread after each acknowledged chunk
   */
  void load(
      byte[] key,
      LargeValue value,
      long expiresAtMillis,
      ImportCounters counters,
      Runnable onChunk) {
    load(key, value, expiresAtMillis, counters, onChunk, () -> {}, 0);
  }

  private void load(
      byte[] key,
      LargeValue value,
      long expiresAtMillis,
      ImportCounters counters,
      Runnable onChunk,
      Runnable beforeRename,
      int packedAttempts) {
    StallDetector stall = new StallDetector(onWait);
    if (!conflicts.replaces()) {
      LoadOutcome current = sendWithRetries(key, ImportBatch.compare(key), stall);
      if (current.getExists()) {
        conflicts.resolve(key, value.fingerprint(), expiresAtMillis, current, counters);
        return;
      }
    }
    boolean packsEntries = view.get().featureLevel() >= FeatureLevel.RESTORE_APPEND;
    for (int lost = 0, attempt = 0; lost < MAX_TEMP_KEY_LOSSES; attempt++) {
      byte[] tempKey = newTempKey(key);
      boolean packed = attempt < packedAttempts;
      Transfer transfer = new Transfer(key, tempKey, stall, onChunk);
      try {
        long skipped =
            packed
                ? transfer.sendPacked(value)
                : LargeValueSplitter.write(
                    value, tempKey, view.get().featureLevel(), packsEntries, transfer);
        beforeRename.run();
        if (finish(tempKey, key, value, expiresAtMillis, counters, stall)) {
          if (skipped > 0) {
            counters.skipped(
                ImportLeftOut.newBuilder()
                    .setReason(IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE)
                    .setWhat("pending entries that are no longer in their stream")
                    .setCount(skipped)
                    .setMissed(true)
                    .addKeys(Printable.quoted(key))
                    .build());
          }
          return;
        }
        lost++;
      } catch (TempKeyLost e) {
        if (countIfExpired(value, expiresAtMillis, counters)) {
          return;
        }
        lost++;
      } catch (OutcomeUnknown d) {
        stall.check();
      } catch (AppendRejected e) {
        packsEntries &= packed;
      }
      byte[][] delete = ImportBatch.command(ImportBatch.arg("DEL"), tempKey);
      sendWithRetries(tempKey, ImportBatch.of(List.<byte[][]>of(delete)), stall);
    }
    throw new ImportException(
        ImportException.Kind.KEY_REFUSED,
        "key "
            + Printable.quoted(key)
            + " was evicted or deleted "
            + MAX_TEMP_KEY_LOSSES
            + " times while it was being loaded: check that it fits into maxmemory");
  }

  /**
   * Like {@link #load}, from {@link FeatureLevel#BULK_LOADS} on. The value must have been read with
   * the cluster's encoding limits, and must {@linkplain LargeValue#hasParts have parts}.
   *
   * @param earlier the acknowledgment of all preceding keys. The key appears only after it, because
   *     a resumed import may be unable to compare so large a value.
   */
  void loadPacked(
      byte[] key,
      LargeValue value,
      long expiresAtMillis,
      ImportCounters counters,
      Runnable onChunk,
      Future<?> earlier) {
    load(
        key,
        value,
        expiresAtMillis,
        counters,
        onChunk,
        () -> ImportWaits.get(earlier),
        MAX_PACKED_ATTEMPTS);
  }

  /** One attempt to fill a temporary key. */
  private final class Transfer implements LargeValueSplitter.Sink {
    private final byte[] key;
    private final byte[] tempKey;
    private final StallDetector stall;
    private final Runnable onChunk;
    private boolean first = true;
    private long version = BulkLoadCommands.NO_VERSION;

    Transfer(byte[] key, byte[] tempKey, StallDetector stall, Runnable onChunk) {
      this.key = key;
      this.tempKey = tempKey;
      this.stall = stall;
      this.onChunk = onChunk;
    }

    @Override
    public void chunk(List<byte[][]> commands, boolean idempotent) {
      sendChunk(key, tempKey, commands, first, idempotent, stall);
      first = false;
      onChunk.run();
    }

    long sendPacked(LargeValue value) {
      value.writeParts(this::sendPart);
      return LargeValueSplitter.writeMetadata(value, tempKey, view.get().featureLevel(), this);
    }

    /**
     * Never resends a part that may have been applied: after a slot move, its version could match
     * again.
     */
    private void sendPart(byte[] part) {
      byte[][] command = BulkLoadCommands.part(tempKey, version, TEMP_KEY_TTL_MILLIS, part);
      LoadOutcome outcome =
          send(tempKey, ImportBatch.of(List.<byte[][]>of(command)), /* idempotent= */ false, stall);
      if (outcome.getError().equals(Meter.OUT_OF_MEMORY.text())) {
        ImportException.throwIfRejected(key, outcome);
      }
      if (!outcome.getError().isEmpty()) {
        throw new AppendRejected();
      }
      version = outcome.getNumbers(0);
      if (version == BulkLoadCommands.NO_VERSION) {
        throw new OutcomeUnknown();
      }
      stall.recordProgress();
      first = false;
      onChunk.run();
    }
  }

  /** Returns a temporary name in the key's slot, using a numeric hash tag. */
  private static byte[] newTempKey(byte[] key) {
    int slot = HashSlot.of(key);
    long nonce = ThreadLocalRandom.current().nextLong(Long.MAX_VALUE);
    int tag = 0;
    while (HashSlot.of(ImportBatch.arg(tag)) != slot) {
      tag++;
    }
    return ImportBatch.arg(ImportKeys.PREFIX + Long.toHexString(nonce) + ":{" + tag + "}");
  }

  private void sendChunk(
      byte[] key,
      byte[] tempKey,
      List<byte[][]> commands,
      boolean first,
      boolean idempotent,
      StallDetector stall) {
    List<byte[][]> all = new ArrayList<>(commands);
    byte[] pexpire = ImportBatch.arg("PEXPIRE");
    if (first) {
      all.add(ImportBatch.command(pexpire, tempKey, ImportBatch.arg(TEMP_KEY_TTL_MILLIS)));
    } else {
      all.add(
          ImportBatch.command(
              pexpire, tempKey, ImportBatch.arg(TEMP_KEY_TTL_MILLIS), ImportBatch.arg("XX")));
      all.add(ImportBatch.command(pexpire, tempKey, ImportBatch.arg(0), ImportBatch.arg("NX")));
    }
    LoadOutcome outcome = send(tempKey, ImportBatch.of(all), idempotent, stall);
    if (!outcome.getError().isEmpty()
        && !outcome.getError().equals(Meter.OUT_OF_MEMORY.text())
        && commands.stream()
            .anyMatch(command ->
                Ascii.text(command[0]).equals("RESTORE")
                    && Ascii.text(command[4]).equals("APPEND"))) {
      throw new AppendRejected();
    }
    boolean executed = outcome.getNumbersCount() == all.size();
    if (!first && executed && outcome.getNumbers(commands.size()) == 0) {
      throw new TempKeyLost();
    }
    ImportException.throwIfRejected(key, outcome);
    stall.recordProgress();
  }

  /** Renames the temporary key. Returns false if it is gone and the value must restart. */
  private boolean finish(
      byte[] tempKey,
      byte[] key,
      LargeValue value,
      long expiresAtMillis,
      ImportCounters counters,
      StallDetector stall) {
    List<byte[][]> commands = new ArrayList<>();
    commands.add(
        expiresAtMillis == Expirable.NEVER
            ? ImportBatch.command(ImportBatch.arg("PERSIST"), tempKey)
            : ImportBatch.command(
                ImportBatch.arg("PEXPIREAT"), tempKey, ImportBatch.arg(expiresAtMillis)));
    commands.add(
        ImportBatch.command(
            ImportBatch.arg(conflicts.replaces() ? "RENAME" : "RENAMENX"), tempKey, key));
    if (!conflicts.replaces()) {
      commands.add(ImportBatch.command(ImportBatch.arg("DEL"), tempKey));
    }
    LoadWork work = ImportBatch.of(commands);
    boolean maybeDone = false;
    while (true) {
      LoadOutcome outcome = sendOnce(key, work, stall);
      if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
        maybeDone |= outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_UNKNOWN;
        stall.check();
        ImportWaits.pause();
        continue;
      }
      boolean gone = outcome.getError().startsWith(RedisErrors.NO_SUCH_KEY.text());
      if (!gone) {
        ImportException.throwIfRejected(key, outcome);
      }
      boolean renamed = !gone && (conflicts.replaces() || outcome.getNumbers(1) == 1);
      if (renamed) {
        counters.loaded(value.type(), value.elements());
        counters.chunked();
        return true;
      }
      return (gone && (conflicts.replaces() || !maybeDone))
          ? countIfExpired(value, expiresAtMillis, counters)
          : resolveExisting(key, value, expiresAtMillis, counters, stall);
    }
  }

  /**
   * Handles a missing temporary key. Returns true, and counts the key as expired, if the value has
   * expired.
   */
  private boolean countIfExpired(LargeValue value, long expiresAtMillis, ImportCounters counters) {
    long now = wallMillis.getAsLong();
    boolean keyExpired = expiresAtMillis != Expirable.NEVER && expiresAtMillis <= now;
    if (keyExpired || value.allFieldsExpired(now)) {
      counters.expired();
      return true;
    }
    return false;
  }

  /** Handles a key that has been written in the meantime, possibly by this import. */
  private boolean resolveExisting(
      byte[] key,
      LargeValue value,
      long expiresAtMillis,
      ImportCounters counters,
      StallDetector stall) {
    LoadOutcome current = sendWithRetries(key, ImportBatch.compare(key), stall);
    if (!current.getExists()) {
      return false;
    }
    conflicts.resolve(key, value.fingerprint(), expiresAtMillis, current, counters);
    return true;
  }

  private LoadOutcome sendWithRetries(byte[] key, LoadWork work, StallDetector stall) {
    return send(key, work, /* idempotent= */ true, stall);
  }

  private LoadOutcome send(byte[] key, LoadWork work, boolean idempotent, StallDetector stall) {
    while (true) {
      LoadOutcome outcome = sendOnce(key, work, stall);
      if (outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_DONE) {
        return outcome;
      }
      if (outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_UNKNOWN && !idempotent) {
        throw new OutcomeUnknown();
      }
      stall.check();
      ImportWaits.pause();
    }
  }

  private LoadOutcome sendOnce(byte[] key, LoadWork work, StallDetector stall) {
    int slot = Databases.owningSlot(database, key);
    ClusterView.Shard shard = view.get().shardOf(slot);
    if (shard == null) {
      String reason = "slot " + slot + " has no owner";
      stall.reason(reason);
      return LoadOutcome.newBuilder()
          .setVerdict(LoadVerdict.LOAD_VERDICT_NOT_DONE)
          .setError(reason)
          .build();
    }
    LoadRequest request =
        LoadRequest.newBuilder()
            .setGroupId(shard.group().toString())
            .addWork(ImportBatch.inDatabase(database, work))
            .build();
    LoadOutcome outcome = leaders.load(shard.group(), request).getOutcomes(0);
    if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
      stall.reason(outcome.getError());
    }
    return outcome;
  }
}
