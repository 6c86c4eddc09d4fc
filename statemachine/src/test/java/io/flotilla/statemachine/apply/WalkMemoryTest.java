package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.sun.management.ThreadMXBean;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A walk that nobody advances keeps only a small part of the data that writes replace. */
@Tag("slow")
final class WalkMemoryTest {
  private static final int VALUES = 160;
  private static final int VALUE_BYTES = 100_000;

  /** 4 MiB and a sixteenth of the data. */
  private static final int MAX_KEPT_VALUES = 42 + VALUES / 16;

  private static final SlotSet MOVING = SlotSet.of(IntStream.of(HashSlot.of(Ascii.bytes("b"))));

  /** Owns the even databases and the hash tag b. */
  private final PlainShard shard = new PlainShard(0, 8191);

  private final ByteArrayOutputStream snapshot = new ByteArrayOutputStream();

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '"',
      textBlock =
          """
          'SET',k,v; 'SET',k,v
          'SET',k,v; 'SETRANGE',k,0,'x'
          'SET',k,v; 'DEL',k) redis.call('SET',k..'new',v
          'SETRANGE',k,1,v; 'SETRANGE',k,1,v
          'SETRANGE',k,1,v; 'APPEND',k,v) redis.call('SETRANGE',k,0,v
          'HSET',k,'f',v; 'HSET',k,'f',v
          'HSET','{b}',k,v; 'HSET','{b}',k,v
          'RPUSH','{b}',v; 'LPOP','{b}') redis.call('RPUSH','{b}',v
          'ZADD','{b}',0,k..v; 'ZPOPMIN','{b}') redis.call('ZADD','{b}',1,k..v
          'XADD','{b}','*','f',v; 'XADD','{b}','MAXLEN',160,'*','f',v
          """)
  void scriptThatReplacesDataAdvancesSnapshot(String create, String replace) throws IOException {
    callForEachValue(0, create, 'a');
    PlainShard expected = restored(shard.snapshot());
    shard.machine.beginSnapshot(snapshot::writeBytes);

    callForEachValue(0, replace, 'b');

    assertMostIsWrittenAndEquals(expected);
  }

  @Test
  void flushedKeysAreWrittenOnceAnyDatabaseNeedsTheirMemory() throws IOException {
    callForEachValue(0, "'SET',k,v", 'a');
    shard.run(2, "SETRANGE large 500000 x");
    PlainShard expected = restored(shard.snapshot());
    shard.machine.beginSnapshot(snapshot::writeBytes);

    assertThat(shard.run(0, "FLUSHALL")).isEqualTo("OK");
    shard.run(0, "SET b small");
    assertThat(snapshot.size()).isLessThan(VALUE_BYTES);
    callForEachValue(4, "'SET',k,v", 'b');

    assertMostIsWrittenAndEquals(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"HSET {b} {b}1 x", "DEL {b}", "SETBIT {b}bits 1 1", "EXPIRE {b} 100"})
  void writeThatNeedsLittleMemoryDoesNotWaitForLargeValue(String line) {
    callForEachValue(0, "'HSET','{b}',k,v", 'a');
    shard.run(0, "SETRANGE {b}bits 8000000 x");
    shard.machine.beginSnapshot(snapshot::writeBytes);

    assertThat(shard.run(0, line)).doesNotStartWith("-");

    assertThat(snapshot.size()).isLessThan(VALUE_BYTES);
  }

  @ParameterizedTest
  @ValueSource(strings = {"DBSIZE", "FLUSHALL"})
  void checkReleasesOldValues(String beforeOverwriting) {
    List<WeakReference<PagedBytes>> old = setValues();
    shard.apply(new LogEntry.Check(0, 1));
    assertThat(reachable(old)).isEqualTo(VALUES);

    shard.run(0, beforeOverwriting);
    setValues();

    assertThat(reachable(old)).isLessThanOrEqualTo(MAX_KEPT_VALUES);
    assertThat(shard.machine.hasWork()).isTrue();
  }

  @Test
  void exportReleasesOldValuesAndCompletes() {
    PlainShard destination = new PlainShard(8192, HashSlot.COUNT - 1);
    List<WeakReference<PagedBytes>> old = setValues();
    shard.run(0, "SET b small");
    shard.run(0, "SETRANGE {b}unchanged 500000 x");
    SlotExport export = shard.machine.moves().beginExport(1, MOVING);
    destination.apply(new LogEntry.Move(0, export.openStep()));
    destination.apply(new LogEntry.Move(0, export.next(1000)));

    callForEachValue(0, "'SETRANGE',k,0,'x'", 'b');

    assertThat(reachable(old)).isLessThanOrEqualTo(MAX_KEPT_VALUES);
    MoveStep.Freeze.Builder freeze =
        MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(MOVING));
    shard.apply(new LogEntry.Move(0, MoveStep.newBuilder().setNumber(1).setFreeze(freeze).build()));
    MoveStep step;
    do {
      step = export.next(VALUE_BYTES);
      destination.apply(new LogEntry.Move(0, step));
    } while (step.getCopy().getSealedAtMillis() == 0);
    assertThat(destination.machine.moves().status(1).getKeys()).isEqualTo(VALUES + 2);
    assertThat(destination.machine.moves().bytesOf(MOVING))
        .isEqualTo(shard.machine.moves().bytesOf(MOVING));
  }

  @Test
  void arrivingStringAllocatesNoMoreThanEachStepContains() {
    PlainShard destination = new PlainShard(8192, HashSlot.COUNT - 1);
    shard.raised();
    destination.raised();
    shard.run(0, "SETRANGE {b}long 30000000 x");
    SlotExport export = shard.machine.moves().beginExport(1, MOVING);
    destination.apply(new LogEntry.Move(0, export.openStep()));
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    long arrivedBytes = 0;
    while (export.backlog().hasKeys()) {
      LogEntry.Move step = new LogEntry.Move(0, export.next(VALUE_BYTES));
      long before = threads.getCurrentThreadAllocatedBytes();
      destination.apply(step);
      assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(10_000_000);
      arrivedBytes += step.step().getCopy().getContent().size();
      assertThat(destination.machine.bytes() - destination.machine.moves().awaitedBytes())
          .isCloseTo(arrivedBytes, within(1_000_000L));
    }

    assertThat(destination.machine.moves().awaitedBytes()).isZero();
    assertThat(destination.machine.moves().bytesOf(MOVING)).isGreaterThan(30_000_000);
  }

  /** Runs one script that makes the call for each key k, with a value v. */
  private void callForEachValue(int database, String call, char fill) {
    String script =
        "local v=string.rep('%c',%d) for i=1,%d do local k='{b}'..i redis.call(%s) end return redis.status_reply('OK')"
            .formatted(fill, VALUE_BYTES, VALUES, call);
    assertThat(shard.run(database, "EVAL \"" + script + "\" 1 b")).isEqualTo("OK");
  }

  private void assertMostIsWrittenAndEquals(PlainShard expected) throws IOException {
    assertThat(snapshot.size()).isGreaterThan((VALUES - MAX_KEPT_VALUES) * VALUE_BYTES);
    shard.finishScans();
    assertThat(restored(snapshot.toByteArray()).snapshot()).isEqualTo(expected.snapshot());
  }

  private static PlainShard restored(byte[] bytes) throws IOException {
    PlainShard restored = new PlainShard();
    restored.restore(bytes);
    return restored;
  }

  /** Returns references to the pages that the shard stores. */
  private List<WeakReference<PagedBytes>> setValues() {
    callForEachValue(0, "'SET',k,v..i", 'a');
    return IntStream.rangeClosed(1, VALUES)
        .mapToObj(i -> new WeakReference<>(((Reply.Bulk) shard.read(0, "GET {b}" + i)).pages()))
        .toList();
  }

  private static long reachable(List<WeakReference<PagedBytes>> references) {
    System.gc();
    return references.stream().filter(reference -> !reference.refersTo(null)).count();
  }
}
