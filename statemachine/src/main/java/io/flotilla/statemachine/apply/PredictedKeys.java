package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.CopyCosts;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Runs a coordinator's calls on {@linkplain KeyCopy copies}, as their leaders will evaluate them.
 *
 * <p>Used by one execution, on one thread at a time.
 */
public final class PredictedKeys implements AutoCloseable {
  /** What a write to a large value copies for each step of its work, roughly. */
  private static final int COPIED_BYTES_PER_STEP = 64;

  /** A read that takes longer than a round trip is not worth running twice. */
  private static final long MAX_READ_STEPS = 20_000;

  private final Databases databases;
  private final WriteContext context;
  private final ScratchKeys keys = new ScratchKeys();
  private final long maxSteps;
  private long bytes;
  private long steps;

  /** Only for the keys that may have a large value. */
  private final Map<DatabaseKey, Shared> shared = new TreeMap<>();

  /** The part of some keys' values that is still shared with their originals. */
  private static final class Shared {
    long bytes;
  }

  PredictedKeys(WriteContext context, long maxSteps) {
    this.maxSteps = maxSteps;
    this.databases = context.databases();
    this.context = context;
  }

  /** See {@link Operation.Peek}. Returns null if the value was too large. */
  public @Nullable KeyCopy decode(Reply peeked) {
    return KeyCopy.decode(peeked, context.hash());
  }

  /** Adds a key, once. */
  public void add(DatabaseKey key, KeyCopy copy) {
    keys.add(key);
    Value value = copy.value();
    bytes += ScratchKeys.bytesOf(key, value);
    if (value != null) {
      if (CopyCosts.isShared(value)) {
        shared.computeIfAbsent(key, absent -> new Shared()).bytes +=
            Math.max(0, value.footprint() - CopyCosts.initialBytes(value));
      }
      databases.at(key.database()).restore(key.key(), value, copy.expiresAtMillis(), 0);
    }
  }

  /** Removes the keys of these databases, which have one bit each. */
  public void flush(int flushed) {
    keys.flush(databases, flushed);
  }

  /** The approximate memory of the copies. */
  public long bytes() {
    return bytes;
  }

  /** The work of all calls. */
  public long steps() {
    return steps;
  }

  /** Whether all of the values of a write could be changed within this much memory. */
  public boolean fitUnshared(List<DatabaseKey> written, long maxBytes) {
    return bytes + sharedBy(written).bytes <= maxBytes;
  }

  /** A write may move a value between its keys, so they have one count from then on. */
  private Shared sharedBy(List<DatabaseKey> written) {
    List<Shared> parts =
        written.stream().map(shared::get).filter(Objects::nonNull).distinct().toList();
    Shared joined = parts.size() == 1 ? parts.getFirst() : new Shared();
    if (parts.size() > 1) {
      parts.forEach(part -> joined.bytes += part.bytes);
      shared.replaceAll((key, part) -> parts.contains(part) ? joined : part);
    }
    if (!parts.isEmpty()) {
      written.forEach(key -> shared.put(key, joined));
    }
    return joined;
  }

  /**
   * Runs a call on keys that were added. Returns null if it exceeds a limit, which may leave them
   * changed.
   */
  public @Nullable Reply run(
      Command command,
      List<DatabaseKey> used,
      Operation.Call call,
      long timeMillis,
      long maxBytes) {
    Meter meter = context.meter();
    Shared written = command.writes() ? sharedBy(used) : new Shared();
    // Without a write, no later call on its keys could be predicted.
    long writeSteps =
        bytes + written.bytes <= maxBytes ? maxSteps : (maxBytes - bytes) / COPIED_BYTES_PER_STEP;
    long limit = Math.max(MAX_READ_STEPS, command.writes() ? Math.min(writeSteps, maxSteps) : 0);
    meter.beginItem(new Meter.Limits(maxBytes, maxBytes, maxBytes, limit), true);
    databases.beginWrite(timeMillis, 0);
    Reply reply = DirectCalls.run(context, command, call);
    long unshared = Math.min(written.bytes, meter.usedSteps() * COPIED_BYTES_PER_STEP);
    steps += meter.usedSteps();
    written.bytes -= unshared;
    bytes += unshared + Math.max(0, meter.grownBytes());
    return meter.hasRejected() || meter.stepsLeft() <= 0 ? null : reply;
  }

  @Override
  public void close() {
    keys.clear(databases);
  }
}
