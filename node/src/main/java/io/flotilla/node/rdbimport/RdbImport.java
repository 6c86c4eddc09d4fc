package io.flotilla.node.rdbimport;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_DAMAGED;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_ELSEWHERE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_EMPTY;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.RdbFile;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Imports one RDB file: sends its keys to the leaders of their slots and reports the acknowledged
 * file position to the caller.
 *
 * <pre>
 *   file ─▶ RdbFile ─▶ window being read │ window in flight ─▶ one task per shard ─▶ its leader
 *                      (keys in order)   │        │
 *                                        │        └─ all acknowledged ─▶ progress(end position)
 * </pre>
 *
 * <p><b>Small keys.</b> Each becomes one RESTORE with its absolute expiration time. Keys are
 * collected into windows of a few megabytes; while one window is in flight, the next is read. A
 * window's end position is reported only after the shards' state machines have replied for all of
 * its keys, so an import that is interrupted, here or at the caller, resumes from the last reported
 * position. Keys after that position may already have been loaded, and are loaded again.
 *
 * <p><b>Idempotence.</b> A RESTORE with an unknown outcome, for example because its leader was
 * killed, is resent to the next leader. If it had been applied, the key now exists. Existing keys
 * are therefore compared: a key with the same content and expiration time counts as loaded,
 * regardless of who wrote it, and the conflict policy applies only if it differs. With REPLACE no
 * comparison is needed.
 *
 * <p><b>Large keys</b> ({@link LargeValueSplitter}) are assembled under a temporary name in the
 * same slot, {@code flotilla:import:…}, and renamed at the end in the same log entry that sets
 * their expiration time, so clients never see a partial value. The temporary name is random for
 * each attempt, and the key expires an hour after its last chunk. Leftovers thus disappear
 * automatically, and a delayed chunk with an unknown outcome does no harm: if a chunk is not
 * idempotent, the value restarts under a new name. The last entry is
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
 * <p><b>Corruption.</b> A corrupt file aborts the import with the offset of the error. The checksum
 * is at the end of the file, so a caller that wants to load nothing from a corrupt file must run a
 * check-only pass first.
 */
public final class RdbImport {
  /** Chunks between progress reports: a few megabytes. */
  private static final int CHUNKS_PER_HEARTBEAT = 16;

  /** Values above this size are split into chunks. */
  private static final long LARGE_BYTES = 512 * 1024;

  /**
   * A stream with consumer groups is restored exactly only in one RESTORE, so streams are sent
   * whole up to this size. That blocks the shard once, for tens of milliseconds.
   */
  private static final int LARGE_STREAM_BYTES = 4 << 20;

  /** Window size: a few hundred milliseconds of work for a cluster. */
  private static final long WINDOW_BYTES = 4 << 20;

  private static final int WINDOW_KEYS = 8_192;

  /** Size of one RPC to a leader: a few log entries. */
  private static final long CALL_BYTES = 512 * 1024;

  private static final int CALL_KEYS = 1_024;

  /** Maximum time without progress: enough for several elections and a node restart. */
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(60);

  /** Delay before a retry: a tenth of an election. */
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  /** TTL of the temporary key of an unfinished value. */
  private static final long TEMP_KEY_TTL_MILLIS = Duration.ofHours(1).toMillis();

  /** How often a value's temporary key may disappear before the import stops. */
  private static final int MAX_TEMP_KEY_LOSSES = 5;

  /** In check-only mode, progress is reported after this many bytes. */
  private static final long PROGRESS_INTERVAL_BYTES = 8 << 20;

  /** Space that a command needs in addition to its largest argument. */
  private static final int COMMAND_OVERHEAD_BYTES = 1 << 10;

  /** Values are only passed through, so any hash key works. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  /** Prefix of the temporary keys in which large values are assembled. */
  private static final String TEMP_KEY_PREFIX = "flotilla:import:";

  private static final Pattern TEMP_KEY_PATTERN =
      Pattern.compile(TEMP_KEY_PREFIX + "[0-9a-f]{1,16}:\\{[0-9]{1,6}\\}");

  private static final String BUSY = "BUSYKEY";
  private static final String NO_SUCH_KEY = "ERR no such key";

  /** Receives progress reports. */
  @FunctionalInterface
  public interface Output {
    /**
     * Reports that everything before the given position is durably stored. Called on the import's
     * thread.
     */
    void progress(ImportProgress progress);
  }

  /** A small key to be imported. */
  private static final class Item {
    final byte[] key;
    final byte[] payload;
    final long expiresAtMillis;
    final String type;
    final long elements;

    Item(byte[] key, byte[] payload, long expiresAtMillis, Value value) {
      this.key = key;
      this.payload = payload;
      this.expiresAtMillis = expiresAtMillis;
      this.type = value.type().toString();
      this.elements = value.weight();
    }

    long bytes() {
      return key.length + payload.length + 64L;
    }
  }

  /** The keys read between two file positions. */
  private static final class Window {
    final List<Item> items = new ArrayList<>();
    final ImportCounters counters = new ImportCounters();
    long bytes;
    RdbFile.Position end = RdbFile.Position.START;
  }

  private final ImportBegin begin;
  private final boolean replaces;
  private final ImportFilter filter;
  private final ShardLeaders leaders;
  private final Supplier<ClusterView> view;
  private final int maxCommandBytes;
  private int maxElementBytes;
  private final LongSupplier wallMillis;
  private final ExecutorService executor;
  private final Output output;

  private final ImportCounters acknowledged = new ImportCounters();
  private Window window = new Window();
  private ClusterStateImporter shared = (name, value) -> ClusterStateImporter.Kind.NONE;
  private boolean newUsers;
  private LibraryLoader libraries = text -> "no library loader is configured";
  private @Nullable Window inFlight;
  private @Nullable Future<?> result;
  private String redisVersion = "";
  private long keysAnnounced;
  private long reportedOffset;

  /** The position after the last key processed, where the next one starts. */
  private RdbFile.Position nextKeyPosition = RdbFile.Position.START;

  private long chunksLoaded;

  /**
   * Creates an import.
   *
   * @param maxCommandBytes the maximum size of a command argument
   * @param executor runs the per-shard tasks on virtual threads
   */
  public RdbImport(
      ImportBegin begin,
      ShardLeaders leaders,
      Supplier<ClusterView> view,
      int maxCommandBytes,
      LongSupplier wallMillis,
      ExecutorService executor,
      Output output) {
    this.begin = begin;
    this.replaces = begin.getExisting() == ImportExisting.IMPORT_EXISTING_REPLACE;
    this.filter = new ImportFilter(begin);
    this.leaders = leaders;
    this.view = view;
    this.maxCommandBytes = maxCommandBytes;
    this.maxElementBytes = maxCommandBytes;
    this.wallMillis = wallMillis;
    this.executor = executor;
    this.output = output;
  }

  /**
   * Sets the handlers for a backup's cluster-wide state, which is applied before any key is loaded,
   * and for function libraries.
   */
  public RdbImport withClusterState(ClusterStateImporter importer, LibraryLoader loader) {
    libraries = loader;
    shared = importer;
    return this;
  }

  /**
   * Reads the file to its end. The stream must start at the position where the import resumes.
   *
   * @throws ImportException if the import cannot continue
   * @throws IOException if reading the stream fails
   */
  public void run(InputStream file) throws IOException {
    RdbFile.Position from =
        begin.hasFrom()
            ? new RdbFile.Position(
                begin.getFrom().getRdbVersion(),
                begin.getFrom().getOffset(),
                begin.getFrom().getCrc(),
                begin.getFrom().getDatabase())
            : RdbFile.Position.START;
    RdbFile reader =
        new RdbFile(file, from, ANY_HASH, EncodingLimits.DEFAULT).withStringsUpTo(maxElementBytes);
    reportedOffset = from.offset();
    nextKeyPosition = from;
    try {
      reader.read(new FileListener(reader));
    } catch (CorruptException e) {
      awaitInFlight();
      throw new ImportException(ImportException.Kind.DAMAGED, String.valueOf(e.getMessage()));
    }
    awaitUsers();
    send(reader.position());
    awaitInFlight();
    reportProgress(reader.position(), true);
  }

  /**
   * Waits for imported users before loading the keys that their rules protect. A node that is down
   * must not block the import, so it is only reported.
   */
  private void awaitUsers() {
    if (newUsers) {
      newUsers = false;
      window.counters.unconfirmedBy(shared.awaitUsers());
    }
  }

  private final class FileListener implements RdbFile.Listener {
    private final RdbFile reader;

    FileListener(RdbFile reader) {
      this.reader = reader;
    }

    @Override
    public void aux(String name, byte[] value) {
      filter.onAuxField(name, value);
      ClusterStateImporter.Kind kind = shared.importField(name, value);
      window.counters.shared(kind);
      newUsers |= kind == ClusterStateImporter.Kind.USER;
      if (name.equals("redis-ver")) {
        redisVersion = Ascii.text(value);
      } else if (name.equals("valkey-ver")) {
        redisVersion = "Valkey " + Ascii.text(value);
      }
    }

    @Override
    public void sizes(long keys, long keysWithTtl) {
      keysAnnounced += Math.max(0, keys);
    }

    @Override
    public void key(long database, byte[] key, Value value, long fileExpiresAtMillis) {
      awaitUsers();
      long expiresAtMillis = filter.adjustExpiry(fileExpiresAtMillis);
      filter.adjustFieldExpiries(value);
      if (!begin.getAllDatabases() && !wanted(database)) {
        window.counters.otherDatabase(database);
      } else if (!filter.matches(key)) {
        window.counters.otherName();
      } else if (expiresAtMillis != Expirable.NEVER && expiresAtMillis <= wallMillis.getAsLong()) {
        window.counters.expired();
      } else if (begin.getCheckOnly()) {
        check(key, value);
      } else if (isTooLong(value)) {
        window.counters.tooLong(key);
      } else {
        importKey(key, value, expiresAtMillis, reader.position());
      }
      maybeReportProgress(reader.position());
      nextKeyPosition = reader.position();
    }

    @Override
    public void functions(byte[] library) {
      window.counters.shared(ClusterStateImporter.Kind.LIBRARY);
      String reason = libraries.load(library);
      if (reason != null) {
        window.counters.skipped(
            IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE, "function libraries (" + reason + ")", true, null);
      }
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      window.counters.skipped(IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE, reason, true, key);
    }

    @Override
    public void damaged(long database, byte[] key, String problem) {
      window.counters.skipped(
          IMPORT_LEFT_OUT_REASON_DAMAGED,
          "keys whose value cannot be loaded: " + problem,
          true,
          key);
    }

    @Override
    public void empty(long database, byte[] key) {
      window.counters.skipped(
          IMPORT_LEFT_OUT_REASON_EMPTY, "empty collections, as Redis does", false, key);
    }

    @Override
    public void unfinishedMove() {
      window.counters.skipped(
          IMPORT_LEFT_OUT_REASON_ELSEWHERE,
          "unfinished slot migrations to the node that wrote the file: some of their keys"
              + " are in the source node's file",
          true,
          null);
    }

    @Override
    public void skippedOfModule(String module) {
      window.counters.skipped(
          IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE,
          "auxiliary data of the module " + module,
          false,
          null);
    }
  }

  private boolean wanted(long database) {
    return begin.getDatabasesCount() == 0
        ? database == 0
        : begin.getDatabasesList().contains(database);
  }

  // ---------------------------------------------------------------- progress

  private void maybeReportProgress(RdbFile.Position position) {
    if (begin.getCheckOnly() && position.offset() - reportedOffset >= PROGRESS_INTERVAL_BYTES) {
      acknowledged.add(window.counters.toProto());
      window = new Window();
      reportProgress(position, false);
    }
  }

  private void reportProgress(RdbFile.Position position, boolean done) {
    reportedOffset = position.offset();
    output.progress(
        ImportProgress.newBuilder()
            .setPlace(
                ImportPlace.newBuilder()
                    .setRdbVersion(position.version())
                    .setOffset(position.offset())
                    .setCrc(position.crc())
                    .setDatabase(position.database()))
            .setCounts(acknowledged.toProto())
            .setDone(done)
            .setRedisVersion(redisVersion)
            .setKeysAnnounced(keysAnnounced)
            .setWrittenMillis(filter.writtenMillis())
            .build());
  }

  private void check(byte[] key, Value value) {
    if (isTooLong(value)) {
      window.counters.tooLong(key);
      return;
    }
    if (isLarge(value) || value.bytesUpTo(maxCommandBytes) > maxCommandBytes) {
      window.counters.chunked();
    }
    window.counters.loaded(value.type().toString(), value.weight());
  }

  /** Whether the value has an element too large for any command. */
  private boolean isTooLong(Value value) {
    return value.bytesUpTo(maxCommandBytes) > maxCommandBytes
        && LargeValueSplitter.longest(value) + COMMAND_OVERHEAD_BYTES > maxElementBytes;
  }

  /**
   * Sets the maximum size of an indivisible element with its command, for shards that accept
   * chunked commands.
   */
  public RdbImport withElementsUpTo(int bytes) {
    maxElementBytes = bytes;
    return this;
  }

  private static boolean isLarge(Value value) {
    return !(value instanceof StreamValue) && value.bytesUpTo(LARGE_BYTES) > LARGE_BYTES;
  }

  // ---------------------------------------------------------------- windows

  private void importKey(
      byte[] key, Value value, long expiresAtMillis, RdbFile.Position endPosition) {
    byte[] payload = isLarge(value) ? null : DumpPayload.of(value);
    int payloadMax =
        value instanceof StreamValue
            ? Math.min(LARGE_STREAM_BYTES, maxCommandBytes)
            : maxCommandBytes;
    if (payload == null || payload.length + COMMAND_OVERHEAD_BYTES > payloadMax) {
      send(nextKeyPosition);
      awaitInFlight();
      importLargeKey(key, value, expiresAtMillis);
      acknowledged.add(window.counters.toProto());
      window = new Window();
      reportProgress(endPosition, false);
      return;
    }
    Item item = new Item(key, payload, expiresAtMillis, value);
    window.items.add(item);
    window.bytes += item.bytes();
    if (window.bytes >= WINDOW_BYTES || window.items.size() >= WINDOW_KEYS) {
      send(endPosition);
    }
  }

  /** Sends the current window once the previous one is acknowledged. */
  private void send(RdbFile.Position end) {
    awaitInFlight();
    Window full = window;
    full.end = end;
    window = new Window();
    inFlight = full;
    result = executor.submit(() -> load(full));
  }

  private void awaitInFlight() {
    Window sent = inFlight;
    Future<?> sending = result;
    if (sent == null || sending == null) {
      return;
    }
    inFlight = null;
    result = null;
    get(sending);
    acknowledged.add(sent.counters.toProto());
    reportProgress(sent.end, false);
  }

  private static <T> T get(Future<T> future) {
    try {
      return future.get();
    } catch (InterruptedException e) {
      future.cancel(true);
      throw interrupted();
    } catch (ExecutionException e) {
      if (e.getCause() instanceof ImportException known) {
        throw known;
      }
      throw new IllegalStateException(e.getCause());
    }
  }

  private static ImportException interrupted() {
    Thread.currentThread().interrupt();
    return new ImportException(ImportException.Kind.INTERRUPTED, "the node is shutting down");
  }

  private static void pause() {
    try {
      Thread.sleep(RETRY_DELAY);
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  // ---------------------------------------------------------------- small keys

  /** Loads a whole window, retrying across leader changes. */
  private void load(Window full) {
    List<Item> remaining = full.items;
    StallDetector stall = new StallDetector();
    while (!remaining.isEmpty()) {
      List<Callable<List<Item>>> tasks = new ArrayList<>();
      List<Item> undone = new ArrayList<>();
      byShard(remaining, undone, stall)
          .forEach(
              (group, items) -> tasks.add(() -> loadShardKeys(group, items, full.counters, stall)));
      List<Future<List<Item>>> futures = tasks.stream().map(executor::submit).toList();
      for (Future<List<Item>> future : futures) {
        undone.addAll(get(future));
      }
      if (undone.size() < remaining.size()) {
        stall.recordProgress();
      }
      stall.check();
      remaining = undone;
      if (!remaining.isEmpty()) {
        pause();
      }
    }
  }

  /** Tracks the time since the last progress, and the last error. */
  private static final class StallDetector {
    private long since = System.nanoTime();
    private String reason = "no leader is known";

    synchronized void recordProgress() {
      since = System.nanoTime();
    }

    synchronized void reason(String error) {
      reason = error;
    }

    synchronized void check() {
      if (System.nanoTime() - since > STALL_TIMEOUT.toNanos()) {
        throw new ImportException(
            ImportException.Kind.NO_PROGRESS,
            "nothing was acknowledged for " + STALL_TIMEOUT.toSeconds() + " s: " + reason);
      }
    }
  }

  private Map<GroupId, List<Item>> byShard(
      List<Item> items, List<Item> unowned, StallDetector stall) {
    ClusterView now = view.get();
    Map<GroupId, List<Item>> shards = new LinkedHashMap<>();
    for (Item item : items) {
      int slot = HashSlot.of(item.key);
      ClusterView.Shard shard = now.shardOf(slot);
      if (shard == null) {
        stall.reason("slot " + slot + " has no owner");
        unowned.add(item);
      } else {
        shards.computeIfAbsent(shard.group(), g -> new ArrayList<>()).add(item);
      }
    }
    return shards;
  }

  /** Loads as many of one shard's keys as possible and returns the rest. */
  private List<Item> loadShardKeys(
      GroupId group, List<Item> items, ImportCounters counters, StallDetector stall) {
    List<Item> undone = new ArrayList<>();
    int start = 0;
    while (start < items.size()) {
      int end = start;
      long bytes = 0;
      while (end < items.size() && end - start < CALL_KEYS && bytes < CALL_BYTES) {
        bytes += items.get(end++).bytes();
      }
      List<Item> part = items.subList(start, end);
      List<Item> failed = call(group, part, counters, stall);
      undone.addAll(failed);
      start = end;
      if (failed.size() == part.size()) { // no leader: skip the remaining keys for now
        undone.addAll(items.subList(start, items.size()));
        break;
      }
      stall.recordProgress();
    }
    return undone;
  }

  private List<Item> call(
      GroupId group, List<Item> items, ImportCounters counters, StallDetector stall) {
    LoadRequest.Builder request = LoadRequest.newBuilder().setGroupId(group.toString());
    for (Item item : items) {
      request.addWork(ImportBatch.of(List.<byte[][]>of(restore(item))));
    }
    LoadResponse response = leaders.load(group, request.build());
    List<Item> undone = new ArrayList<>();
    List<Item> busy = new ArrayList<>();
    for (int i = 0; i < items.size(); i++) {
      Item item = items.get(i);
      LoadOutcome outcome = response.getOutcomes(i);
      if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
        stall.reason(outcome.getError());
        undone.add(item);
      } else if (outcome.getError().startsWith(BUSY)) {
        busy.add(item);
      } else {
        throwIfRejected(item.key, outcome);
        counters.loaded(item.type, item.elements);
      }
    }
    if (!busy.isEmpty()) {
      compare(group, busy, counters, undone);
    }
    return undone;
  }

  private byte[][] restore(Item item) {
    List<byte[]> args = new ArrayList<>(6);
    args.add(ImportBatch.arg("RESTORE"));
    args.add(item.key);
    args.add(ImportBatch.arg(item.expiresAtMillis == Expirable.NEVER ? 0 : item.expiresAtMillis));
    args.add(item.payload);
    if (item.expiresAtMillis != Expirable.NEVER) {
      args.add(ImportBatch.arg("ABSTTL"));
    }
    if (replaces) {
      args.add(ImportBatch.arg("REPLACE"));
    }
    return args.toArray(byte[][]::new);
  }

  /** Compares keys that already exist and applies the conflict policy. */
  private void compare(GroupId group, List<Item> busy, ImportCounters counters, List<Item> undone) {
    LoadRequest.Builder request = LoadRequest.newBuilder().setGroupId(group.toString());
    busy.forEach(item -> request.addWork(ImportBatch.compare(item.key)));
    LoadResponse response = leaders.load(group, request.build());
    for (int i = 0; i < busy.size(); i++) {
      Item item = busy.get(i);
      LoadOutcome current = response.getOutcomes(i);
      if (current.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE || !current.getExists()) {
        undone.add(item); // the comparison failed or the key is gone: retry
      } else {
        existing(
            item.key,
            LocalImportExecutor.fingerprint(item.payload),
            item.expiresAtMillis,
            current,
            counters);
      }
    }
  }

  private void existing(
      byte[] key,
      byte[] fingerprint,
      long expiresAtMillis,
      LoadOutcome current,
      ImportCounters counters) {
    if (current.getDeadlineMillis() == expiresAtMillis
        && Arrays.equals(current.getFingerprint().toByteArray(), fingerprint)) {
      counters.same();
    } else if (begin.getExisting() == ImportExisting.IMPORT_EXISTING_SKIP) {
      counters.existing();
    } else {
      throw new ImportException(
          ImportException.Kind.KEY_EXISTS,
          "key "
              + Printable.quoted(key)
              + " exists in the cluster with a different value or expiration time");
    }
  }

  private static void throwIfRejected(byte[] key, LoadOutcome outcome) {
    if (!outcome.getError().isEmpty()) {
      throw new ImportException(
          ImportException.Kind.KEY_REFUSED,
          "key " + Printable.quoted(key) + " was rejected: " + outcome.getError());
    }
  }

  // ---------------------------------------------------------------- large keys

  /** A non-idempotent chunk has an unknown outcome, so the value must restart. */
  private static final class OutcomeUnknown extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  /** The temporary key disappeared between two chunks. */
  private static final class TempKeyLost extends RuntimeException {
    private static final long serialVersionUID = 1L;
  }

  private void importLargeKey(byte[] key, Value value, long expiresAtMillis) {
    StallDetector stall = new StallDetector();
    if (!replaces) {
      LoadOutcome current = sendWithRetries(key, ImportBatch.compare(key), stall);
      if (current.getExists()) {
        existing(key, ValueFingerprint.of(value), expiresAtMillis, current, window.counters);
        return;
      }
    }
    for (int lost = 0; lost < MAX_TEMP_KEY_LOSSES; ) {
      byte[] tempKey = newTempKey(key);
      boolean[] first = {true};
      try {
        long skipped =
            LargeValueSplitter.write(
                value,
                tempKey,
                (c, idempotent) -> {
                  sendChunk(key, tempKey, c, first[0], idempotent, stall);
                  first[0] = false;
                  heartbeat();
                });
        if (finish(tempKey, key, value, expiresAtMillis, stall)) {
          if (skipped > 0) {
            window.counters.skipped(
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
        if (countIfExpired(value, expiresAtMillis)) {
          return;
        }
        lost++;
      } catch (OutcomeUnknown d) {
        stall.check();
      }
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
   * Repeats the position before the current key as a heartbeat: one key may take minutes, and the
   * caller times out on a silent node.
   */
  private void heartbeat() {
    if (++chunksLoaded % CHUNKS_PER_HEARTBEAT == 0) {
      reportProgress(nextKeyPosition, false);
    }
  }

  /** Whether the key is a temporary key in which an import assembles a large value. */
  public static boolean isTempKey(byte[] key) {
    return key.length > TEMP_KEY_PREFIX.length()
        && Ascii.text(Arrays.copyOf(key, TEMP_KEY_PREFIX.length())).equals(TEMP_KEY_PREFIX)
        && TEMP_KEY_PATTERN.matcher(Ascii.text(key)).matches();
  }

  /** Returns a temporary name in the key's slot, using a numeric hash tag. */
  private static byte[] newTempKey(byte[] key) {
    int slot = HashSlot.of(key);
    long nonce = ThreadLocalRandom.current().nextLong(Long.MAX_VALUE);
    int tag = 0;
    while (HashSlot.of(ImportBatch.arg(tag)) != slot) {
      tag++;
    }
    return ImportBatch.arg(TEMP_KEY_PREFIX + Long.toHexString(nonce) + ":{" + tag + "}");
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
    LoadWork work = ImportBatch.of(all);
    while (true) {
      LoadOutcome outcome = sendOnce(tempKey, work, stall);
      if (outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_DONE) {
        boolean executed = outcome.getNumbersCount() == all.size();
        if (!first && executed && outcome.getNumbers(commands.size()) == 0) {
          throw new TempKeyLost();
        }
        throwIfRejected(key, outcome);
        stall.recordProgress();
        return;
      }
      if (outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_UNKNOWN && !idempotent) {
        throw new OutcomeUnknown();
      }
      stall.check();
      pause();
    }
  }

  /** Renames the temporary key. Returns false if it is gone and the value must restart. */
  private boolean finish(
      byte[] tempKey, byte[] key, Value value, long expiresAtMillis, StallDetector stall) {
    List<byte[][]> commands = new ArrayList<>();
    commands.add(
        expiresAtMillis == Expirable.NEVER
            ? ImportBatch.command(ImportBatch.arg("PERSIST"), tempKey)
            : ImportBatch.command(
                ImportBatch.arg("PEXPIREAT"), tempKey, ImportBatch.arg(expiresAtMillis)));
    commands.add(
        ImportBatch.command(ImportBatch.arg(replaces ? "RENAME" : "RENAMENX"), tempKey, key));
    if (!replaces) {
      commands.add(ImportBatch.command(ImportBatch.arg("DEL"), tempKey));
    }
    LoadWork work = ImportBatch.of(commands);
    boolean maybeDone = false;
    while (true) {
      LoadOutcome outcome = sendOnce(key, work, stall);
      if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
        maybeDone |= outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_UNKNOWN;
        stall.check();
        pause();
        continue;
      }
      boolean gone = outcome.getError().startsWith(NO_SUCH_KEY);
      if (!gone) {
        throwIfRejected(key, outcome);
      }
      boolean renamed = !gone && (replaces || outcome.getNumbers(1) == 1);
      if (renamed) {
        window.counters.loaded(value.type().toString(), value.weight());
        window.counters.chunked();
        return true;
      }
      return (gone && (replaces || !maybeDone))
          ? countIfExpired(value, expiresAtMillis)
          : resolveExisting(key, value, expiresAtMillis, stall);
    }
  }

  /**
   * Handles a missing temporary key. Returns true, and counts the key as expired, if the value has
   * expired.
   */
  private boolean countIfExpired(Value value, long expiresAtMillis) {
    long now = wallMillis.getAsLong();
    boolean keyExpired = expiresAtMillis != Expirable.NEVER && expiresAtMillis <= now;
    if (keyExpired || (value instanceof HashValue hash && allFieldsExpired(hash, now))) {
      window.counters.expired();
      return true;
    }
    return false;
  }

  private static boolean allFieldsExpired(HashValue hash, long now) {
    boolean[] anyLive = {false};
    hash.forEach((field, content) -> {
      long until = hash.expiresAtMillis(field);
      anyLive[0] |= until < 0 || until > now;
    });
    return !anyLive[0];
  }

  /** Handles a key that has been written in the meantime, possibly by this import. */
  private boolean resolveExisting(
      byte[] key, Value value, long expiresAtMillis, StallDetector stall) {
    LoadOutcome current = sendWithRetries(key, ImportBatch.compare(key), stall);
    if (!current.getExists()) {
      return false;
    }
    existing(key, ValueFingerprint.of(value), expiresAtMillis, current, window.counters);
    return true;
  }

  private LoadOutcome sendWithRetries(byte[] key, LoadWork work, StallDetector stall) {
    while (true) {
      LoadOutcome outcome = sendOnce(key, work, stall);
      if (outcome.getVerdict() == LoadVerdict.LOAD_VERDICT_DONE) {
        return outcome;
      }
      stall.check();
      pause();
    }
  }

  private LoadOutcome sendOnce(byte[] key, LoadWork work, StallDetector stall) {
    ClusterView.Shard shard = view.get().shardOf(HashSlot.of(key));
    if (shard == null) {
      String reason = "slot " + HashSlot.of(key) + " has no owner";
      stall.reason(reason);
      return LoadOutcome.newBuilder()
          .setVerdict(LoadVerdict.LOAD_VERDICT_NOT_DONE)
          .setError(reason)
          .build();
    }
    LoadRequest request =
        LoadRequest.newBuilder().setGroupId(shard.group().toString()).addWork(work).build();
    LoadOutcome outcome = leaders.load(shard.group(), request).getOutcomes(0);
    if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
      stall.reason(outcome.getError());
    }
    return outcome;
  }
}
