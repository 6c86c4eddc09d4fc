package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.changes.ChangeRecorder;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.ReplyCodec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Long strings are in shared pages, and nothing that is replicated depends on that. */
final class LongStringsTest {
  private static final int LONG = 1 << 20;

  private final PlainShard shard = new PlainShard();

  LongStringsTest() {
    shard.apply(new LogEntry.Raise(shard.nowMillis, 6));
  }

  /** The checksums come from a state machine that stores every string in one array. */
  @ParameterizedTest
  @CsvSource({"1, 122ce4d4", "2, c5a02524", "3, 1dd8ed16", "4, 8953cdcf"})
  void historyEqualsThatOfFlatStrings(long seed, String checksum) throws IOException {
    History history = new History(seed);
    for (int step = 0; step < 1500; step++) {
      history.step();
    }
    assertThat(Long.toHexString(history.checksum.getValue())).isEqualTo(checksum);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "SET k $",
        "MSET j $ k $",
        "APPEND k $",
        "SETRANGE k 1 $",
        "SETBIT k 8000000 1",
        "BITOP NOT k source",
        "COPY source k",
        "RESTORE k 0 #",
        "EVAL redis.call('SET','k',string.rep('x',100000)) 0"
      })
  void everyLongStringIsInPages(String line) throws IOException {
    byte[] value = new byte[LONG];
    run("SET", "source", value);
    byte[] dump = ((Reply.Bulk) run("DUMP", "source")).bytes();
    run(
        Stream.of(line.split(" "))
            .map(w -> w.equals("$") ? value : w.equals("#") ? dump : w)
            .toArray());

    assertThat(pagesOf("k")).isSameAs(pagesOf("k"));
    shard.restore(shard.snapshot());
    assertThat(pagesOf("k")).isSameAs(pagesOf("k"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "GET k",
        "MGET k k k",
        "GETRANGE k 0 -1",
        "GETRANGE k 16000 17000",
        "STRLEN k",
        "DIGEST k",
        "BITCOUNT k",
        "BITPOS k 1",
        "OBJECT ENCODING k",
        "MEMORY USAGE k",
        "GETEX k EX 100",
        "SETBIT k 9 0",
        "APPEND k x",
        "COPY k j REPLACE",
        "INCR k"
      })
  void commandDoesNotCopyALongString(String line) {
    run("SET", "k", new byte[8 * LONG]);
    long allocated = Long.MAX_VALUE;
    for (int round = 0; round < 2; round++) { // the first one loads classes
      var unused = pagesOf("k");
      shard.machine.changes().start(Long.MAX_VALUE);
      long before = allocatedBytes();
      run((Object[]) line.split(" "));
      allocated = allocatedBytes() - before;
      var ignored = shard.machine.changes().finish(1);
    }
    assertThat(allocated).isLessThan(LONG);
  }

  @Test
  void scriptThatStoresOneStringRepeatedlyCopiesItOnce() {
    String script = "for i=1,200 do redis.call('SET','k'..i%20,ARGV[1]) end";
    run("EVAL", script, 0, "short");
    long before = allocatedBytes();
    run("EVAL", script, 0, new byte[LONG]);

    assertThat(allocatedBytes() - before).isLessThan(8L * LONG);
    assertThat(pagesOf("k1")).isSameAs(pagesOf("k2"));
  }

  private PagedBytes pagesOf(String key) {
    return requireNonNull(((Reply.Bulk) shard.read(0, "GET " + key)).pages());
  }

  private static long allocatedBytes() {
    return ((com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean())
        .getCurrentThreadAllocatedBytes();
  }

  private Reply run(Object... words) {
    return shard.batch(shard.forwarded(0, new BatchItem.Single(argv(words))))[0];
  }

  private static byte[][] argv(Object... words) {
    return Stream.of(words)
        .map(word -> word instanceof byte[] bytes ? bytes : Ascii.bytes(word.toString()))
        .toArray(byte[][]::new);
  }

  /** Random entries, and a checksum of their replies, charges, records, snapshots and digests. */
  private final class History {
    private static final List<Integer> THRESHOLDS =
        List.of(
            0, 256, 4096, 16 << 10, 32 << 10, 64 << 10, 64 << 10, 80 << 10, 128 << 10, 144 << 10);

    final CRC32C checksum = new CRC32C();
    private final Random random;
    private final ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    private byte[] payload = {};
    private byte[] lastValue = {};

    /** Read one step late, so that later writes must not have changed them. */
    private Reply[] replies = {};

    History(long seed) {
      random = new Random(seed);
    }

    void step() throws IOException {
      // The end of a batch is deferred at a fraction of these limits, which reveals the charges.
      shard.budget = new EntryBudget(limit(23), limit(20), limit(22), limit(18));
      BatchItem[] items = new BatchItem[1 + random.nextInt(4)];
      Arrays.setAll(items, i -> shard.forwarded(0, item()));
      shard.machine.changes().start(limit(20));
      Reply[] earlier = replies;
      replies = shard.batch(items);
      switch (shard.machine.changes().finish(1)) {
        case ChangeRecorder.Result.Recorded all -> checksum.update(all.changes().toByteArray());
        case ChangeRecorder.Result.Lost lost -> add(lost.cause());
      }
      for (Reply reply : earlier) {
        add(reply);
      }
      add(shard.machine.bytes() + " " + shard.machine.largestMutableStringBytes());
      shard.budget = EntryBudget.UNLIMITED;
      if (random.nextInt(20) == 0 && run("DUMP", key()) instanceof Reply.Bulk dump) {
        payload = dump.bytes();
      }
      scan();
    }

    /** Writes continue while a snapshot is taken. */
    private void scan() throws IOException {
      int choice = random.nextInt(40);
      if (choice == 0) {
        shard.finishScans();
        PlainShard replica = new PlainShard();
        if (snapshot.size() > 0) {
          replica.restore(snapshot.toByteArray());
          checksum.update(replica.snapshot());
          snapshot.reset();
        }
        add(shard.digest());
        shard.restore(shard.snapshot());
      } else if (choice < 10 && snapshot.size() == 0 && !shard.machine.hasWork()) {
        shard.machine.beginSnapshot(snapshot::writeBytes);
      } else {
        shard.machine.step(1);
      }
    }

    private long limit(int maxBits) {
      return random.nextInt(4) > 0 ? BudgetedShard.PLENTY : random.nextLong(1L << maxBits);
    }

    private BatchItem item() {
      return switch (random.nextInt(10)) {
        case 0 -> new BatchItem.Transaction(List.of(), List.of(command(), command(), command()));
        case 1 -> {
          Object[] call = {"EVAL", "return redis.call(unpack(ARGV))", 0};
          yield new BatchItem.Single(
              argv(Stream.concat(Stream.of(call), Stream.of(command())).toArray()));
        }
        default -> new BatchItem.Single(command());
      };
    }

    private byte[][] command() {
      return switch (random.nextInt(28)) {
        case 0, 1, 2 -> argv("SET", key(), value());
        case 3 -> argv("SET", key(), value(), "GET", "EX", 1000);
        case 4 -> argv("SET", key(), "equal", "IFEQ", lastValue);
        case 5 -> argv("MSET", key(), value(), key(), value());
        case 6 -> argv("APPEND", key(), random.nextBoolean() ? "xy" : value());
        case 7, 8 -> argv("SETRANGE", key(), size(), random.nextBoolean() ? "xyz" : value());
        case 9 -> argv("SETBIT", key(), bit(), random.nextInt(2));
        case 10 -> argv("BITFIELD", key(), "INCRBY", "i37", bit(), random.nextInt());
        case 11 ->
            argv("BITOP", oneOf("AND OR XOR DIFF DIFF1 ANDOR ONE"), key(), key(), key(), key());
        case 12 -> argv("BITOP", "NOT", key(), key());
        case 13 -> argv("BITCOUNT", key(), bit(), bit(), "BIT");
        case 14 -> argv("BITPOS", key(), random.nextInt(2), bit(), bit(), "BIT");
        case 15, 16 -> argv("GETRANGE", key(), size(), size());
        case 17, 18, 19 ->
            argv(oneOf("GET GETDEL STRLEN DIGEST DUMP INCR PFCOUNT BITCOUNT"), key());
        case 20 -> argv("MGET", key(), key(), key());
        case 21 -> argv("COPY", key(), key(), "REPLACE");
        case 22 -> argv("RENAME", key(), key());
        case 23 -> argv("RESTORE", key(), 0, payload, "REPLACE");
        case 24 -> argv("MEMORY", "USAGE", key());
        case 25 -> argv("OBJECT", "ENCODING", key());
        case 26 -> argv("GETEX", key(), "PERSIST");
        default -> argv("GET", key());
      };
    }

    private String oneOf(String words) {
      String[] all = words.split(" ", -1);
      return all[random.nextInt(all.length)];
    }

    private String key() {
      return "k" + random.nextInt(5);
    }

    private int size() {
      int threshold =
          random.nextInt(60) == 0 ? LONG : THRESHOLDS.get(random.nextInt(THRESHOLDS.size()));
      return Math.max(0, threshold + random.nextInt(-2, 3));
    }

    private long bit() {
      return 8L * size() + random.nextInt(8);
    }

    private byte[] value() {
      lastValue = new byte[size()];
      random.nextBytes(lastValue);
      return lastValue;
    }

    private void add(Reply reply) {
      if (reply instanceof Reply.Deferred || reply instanceof Reply.NoReply) {
        add(reply.toString());
        return;
      }
      ByteSink sink = new ByteSink(64).varint(ReplySize.of(reply));
      ReplyCodec.encode(reply, sink, sink::block);
      checksum.update(sink.array(), 0, sink.size());
    }

    private void add(String text) {
      checksum.update(Ascii.bytes(text));
    }
  }
}
