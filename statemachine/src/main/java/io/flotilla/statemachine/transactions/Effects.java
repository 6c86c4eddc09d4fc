package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.keyspace.NotificationClass;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;

/**
 * The writes that a transaction makes on one shard, in encoded form. Only that shard runs them.
 *
 * <pre>
 *   effects := [4:u8 time:u64] call*
 *   call    := flags:u8 database:u8 seed:u64 argc:varint argument:block* [count:varint (class:block name:block)*]
 *              flags: 1 called by a script, 2 has events
 * </pre>
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record Effects(byte[] bytes) {
  /** No writes. */
  public static final Effects NONE = new Effects(new byte[0]);

  /** The approximate memory of a call, apart from its arguments. */
  private static final int OVERHEAD_BYTES = 32;

  private static final int IN_SCRIPT = 1;
  private static final int HAS_EVENTS = 2;
  private static final int TIME = 4;

  /** Encodes calls that run at the time of the shard's first LOCK, as at feature level 4. */
  public static Effects of(List<Operation.Call> calls) {
    return at(0, calls);
  }

  /** Encodes calls that run at this time, after the locked keys that are due have been removed. */
  public static Effects at(long timeMillis, List<Operation.Call> calls) {
    ByteSink sink =
        new ByteSink(
            Math.toIntExact(calls.stream().mapToLong(Effects::sizeOf).sum()) + 1 + Long.BYTES);
    if (timeMillis != 0) {
      sink.u8(TIME).u64(timeMillis);
    }
    calls.forEach(call -> write(call, sink));
    return new Effects(sink.toByteArray());
  }

  /** The approximate size of a call, encoded or on the heap. */
  public static long sizeOf(Operation.Call call) {
    long size = OVERHEAD_BYTES;
    for (byte[] argument : call.argv()) {
      size += 16 + argument.length;
    }
    return size;
  }

  public boolean isEmpty() {
    return bytes.length == 0;
  }

  /** The time of the transaction; 0 if it is that of the shard's first LOCK. */
  public long timeMillis() {
    return readTime(new ByteSource(bytes));
  }

  private long readTime(ByteSource source) {
    if (isEmpty() || bytes[0] != TIME) {
      return 0;
    }
    source.u8();
    return source.u64();
  }

  /** Decodes the calls one at a time. */
  public void forEach(Consumer<Operation.Call> action) {
    ByteSource source = new ByteSource(bytes);
    readTime(source);
    while (source.remaining() > 0) {
      action.accept(read(source));
    }
  }

  /**
   * Passes the command name and the database of each call, and skips everything else.
   *
   * @return the number of arguments and event fields, to which its work is proportional
   */
  public long forEachName(ObjIntConsumer<byte[]> action) {
    ByteSource source = new ByteSource(bytes);
    readTime(source);
    long blocks = 0;
    while (source.remaining() > 0) {
      int flags = source.u8();
      int database = StepCodec.database(source);
      source.u64(); // the random seed
      int arguments = source.count(1);
      action.accept(source.block(), database);
      skipBlocks(source, arguments - 1);
      int eventFields = (flags & HAS_EVENTS) == 0 ? 0 : 2 * source.count(2);
      skipBlocks(source, eventFields);
      blocks += arguments + eventFields;
    }
    return blocks;
  }

  private static void skipBlocks(ByteSource source, int count) {
    for (int i = 0; i < count; i++) {
      source.skip(source.count(1));
    }
  }

  static void write(Operation.Call call, ByteSink sink) {
    List<Operation.Event> events = call.events();
    sink.u8((call.inScript() ? IN_SCRIPT : 0) | (events == null ? 0 : HAS_EVENTS));
    sink.u8(call.database()).u64(call.randomSeed()).varint(call.argv().length);
    for (byte[] argument : call.argv()) {
      sink.block(argument);
    }
    if (events != null) {
      sink.varint(events.size());
      events.forEach(each ->
          sink.block(Ascii.bytes(each.eventClass().name())).block(Ascii.bytes(each.name())));
    }
  }

  static Operation.Call read(ByteSource source) {
    int flags = source.u8();
    int database = StepCodec.database(source);
    long randomSeed = source.u64();
    byte[][] argv = StepCodec.list(source, source::block).toArray(byte[][]::new);
    List<Operation.Event> events =
        (flags & HAS_EVENTS) == 0
            ? null
            : StepCodec.list(
                source,
                () ->
                    new Operation.Event(
                        NotificationClass.valueOf(Ascii.text(source.block())),
                        Ascii.text(source.block())));
    return new Operation.Call(database, randomSeed, (flags & IN_SCRIPT) != 0, argv, events);
  }
}
