package io.flotilla.statemachine.snapshot;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.util.Arrays;
import java.util.function.Consumer;

/**
 * The content of slots on its way to another shard, as that shard's log has it.
 *
 * <pre>
 *   content := record* 0x00
 *   record  := 0x01 key                                                     as in a snapshot
 *            | 0x02 key:block deadline+1:varint tag:u8 elements:block       the next elements of a large collection
 *            | 0x03 time:signed dice:u64 argc:varint argument:block*        a write, to be repeated
 *            | 0x04 text:block                                              a script
 * </pre>
 *
 * <p>A large collection is built up over many entries, so that none of them holds its shard up.
 */
public final class MoveRecords {
  private static final int END = 0;
  static final int KEY = 1;
  static final int ELEMENTS = 2;
  private static final int CALL = 3;
  private static final int SCRIPT = 4;

  private MoveRecords() {}

  /** A write as it ran: at this machine time, with dice of this seed. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Call(long timeMillis, long diceSeed, byte[][] argv) {}

  /** Writes a call. */
  public static void call(Call call, ByteSink sink) {
    sink.u8(CALL).signed(call.timeMillis()).u64(call.diceSeed()).varint(call.argv().length);
    for (byte[] argument : call.argv()) {
      sink.block(argument);
    }
  }

  /** Writes a script. */
  public static void script(byte[] text, ByteSink sink) {
    sink.u8(SCRIPT).block(text);
  }

  /** Ends a run of records. */
  public static void end(ByteSink sink) {
    sink.u8(END);
  }

  /**
   * Reads a run of records. Keys, which stand before all calls, go into the keyspace under this
   * version.
   */
  public static void read(
      ByteSource source,
      Keyspace into,
      long version,
      Consumer<Call> calls,
      Consumer<byte[]> scripts) {
    for (int kind = source.u8(); kind != END; kind = source.u8()) {
      switch (kind) {
        case KEY -> key(source, into, version);
        case ELEMENTS -> elements(source, into, version);
        case CALL -> calls.accept(new Call(source.signed(), source.u64(), arguments(source)));
        case SCRIPT -> scripts.accept(source.block());
        default ->
            throw new CorruptException("a record of unknown kind " + kind + " in slots that move");
      }
    }
  }

  private static void key(ByteSource source, Keyspace into, long version) {
    byte[] key = source.block();
    long deadline = source.varint() + Expirable.NEVER;
    source.signed(); // an index of another log
    into.restore(key, ValueCodec.decode(source, into.hash()), deadline, version);
  }

  private static void elements(ByteSource source, Keyspace into, long version) {
    byte[] key = source.block();
    long deadline = source.varint() + Expirable.NEVER;
    int tag = source.u8();
    Value begun = into.take(key);
    Value value = begun == null ? ValueCodec.empty(tag, into.hash()) : begun;
    ValueCodec.grow(value, new ByteSource(source.block()));
    into.restore(key, value, deadline, version);
  }

  private static byte[][] arguments(ByteSource source) {
    byte[][] argv = new byte[source.count(1)][];
    Arrays.setAll(argv, place -> source.block());
    return argv;
  }
}
