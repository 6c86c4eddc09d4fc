package io.flotilla.bench.jmh;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OperationsPerInvocation;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.State;

/**
 * Benchmarks decoding and applying a batch of 1,000 SETs on a shard with 100,000 keys, and GETs on
 * that shard.
 *
 * <p>As on a follower, an entry is decoded each time it is applied, because the keyspace retains
 * the entry's arrays. The state machine's own cost is therefore {@link #decodeAndApply} minus
 * {@link #decode}.
 */
@State(Scope.Thread)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
public class ShardEntries {
  /** Enough batches that the key sequence repeats only after 100,000 keys. */
  private static final int BATCHES = 100;

  private final ByteBuffer[] batches = new ByteBuffer[BATCHES];
  private final byte[][] keys = SetWorkload.keys(BATCHES * SetWorkload.BATCH);
  private final CommandTable table = new CommandTable(CommandGroups.ALL);
  private final ShardStateMachine machine = new ShardStateMachine(table, 1, check -> {});
  private final byte[] name = Ascii.bytes("GET");
  private final Command get = Objects.requireNonNull(table.find(name));
  private long index;
  private int nextBatch;
  private int nextKey;

  /** Creates a shard that owns every slot and holds every key. */
  public ShardEntries() {
    machine.apply(1, ++index, new LogEntry.Genesis(SetWorkload.NOW_MILLIS, new SipHash(3, 4)));
    machine.apply(
        1,
        ++index,
        new LogEntry.Own(
            SetWorkload.NOW_MILLIS, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    byte[][] all = new byte[SetWorkload.KEYS][];
    for (int i = 0; i < all.length; i++) {
      all[i] = SetWorkload.key(i);
    }
    for (int from = 0; from < all.length; from += SetWorkload.BATCH) {
      index++;
      machine.apply(
          1, index, EntryCodec.decode(ByteBuffer.wrap(SetWorkload.batch(index, all, from))));
    }
    for (int i = 0; i < BATCHES; i++) {
      batches[i] = ByteBuffer.wrap(SetWorkload.batch(i, keys, i * SetWorkload.BATCH));
    }
    if (machine.keys() != SetWorkload.KEYS) {
      throw new AssertionError(machine.keys() + " keys instead of " + SetWorkload.KEYS);
    }
  }

  private LogEntry next() {
    nextBatch = (nextBatch + 1) % BATCHES;
    return EntryCodec.decode(batches[nextBatch].duplicate());
  }

  /** Decodes one SET of a batch. */
  @Benchmark
  @OperationsPerInvocation(SetWorkload.BATCH)
  public LogEntry decode() {
    return next();
  }

  /** Decodes and applies one SET of a batch. */
  @Benchmark
  @OperationsPerInvocation(SetWorkload.BATCH)
  public Reply[] decodeAndApply() {
    return machine.apply(1, ++index, next());
  }

  /**
   * Runs one GET of a random key: hashing, lookup and reply, without the log or a ReadIndex round.
   */
  @Benchmark
  public Reply read() {
    nextKey = (nextKey + 1) % keys.length;
    byte[][] argv = {name, keys[nextKey]};
    return Objects.requireNonNull(machine.read(get, argv, SetWorkload.NOW_MILLIS, 1));
  }
}
