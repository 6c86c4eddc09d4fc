package io.flotilla.statemachine.snapshot;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.util.Arrays;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Encodes the contents of migrating slots for the destination shard's log.
 *
 * <pre>
 *   content := record* 0x00
 *   record  := 0x01 key                                                     as in a snapshot
 *            | 0x02 key:block expiresAt+1:varint tag:u8 elements:block      the next elements of a large collection
 *            | 0x03 time:signed seed:u64 argc:varint argument:block*        a write to replay
 *            | 0x04 text:block                                              a script
 *            | 0x05 database:varint record                                  a record of a database other than 0
 *            | 0x06 (as 0x02) offset:varint length:varint                   the next bytes of a large string; from feature level 4 on
 *            | 0x09 text:block                                              a script from SCRIPT LOAD
 * </pre>
 *
 * <p>A large collection is built up over many entries, so that no single entry stalls the shard.
 */
public final class MoveRecords {
  private static final int END = 0;
  static final int KEY = 1;
  static final int ELEMENTS = 2;
  private static final int CALL = 3;
  private static final int SCRIPT = 4;
  private static final int LOADED_SCRIPT = 9;
  private static final int DATABASE = 5;
  static final int STRING_PART = 6;

  private MoveRecords() {}

  /** A write to replay, with the database, replicated time and PRNG seed that it ran with. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Call(int database, long timeMillis, long randomSeed, byte[][] argv) {}

  /** Starts a record of this kind. */
  static ByteSink begin(int kind, int database, ByteSink sink) {
    if (database != Databases.FIRST) {
      sink.u8(DATABASE).varint(database);
    }
    return sink.u8(kind);
  }

  /** Writes a call. */
  public static void call(Call call, ByteSink sink) {
    begin(CALL, call.database(), sink)
        .signed(call.timeMillis())
        .u64(call.randomSeed())
        .varint(call.argv().length);
    for (byte[] argument : call.argv()) {
      sink.block(argument);
    }
  }

  /** Writes a script. It can be marked as loaded from feature level 4 on. */
  public static void script(byte[] text, boolean loaded, ByteSink sink) {
    sink.u8(loaded ? LOADED_SCRIPT : SCRIPT).block(text);
  }

  /** Ends a sequence of records. */
  public static void end(ByteSink sink) {
    sink.u8(END);
  }

  /**
   * Reads a sequence of records. Keys, which precede all calls, are stored with this version.
   *
   * @return the change in the bytes of large strings that are counted, but have yet to arrive
   */
  public static long read(
      ByteSource source,
      Databases into,
      long version,
      Consumer<Call> calls,
      BiConsumer<byte[], Boolean> scripts) {
    long awaitedBytes = 0;
    for (int first = source.u8(); first != END; first = source.u8()) {
      int database = first == DATABASE ? KeyCodec.database(source) : Databases.FIRST;
      int kind = first == DATABASE ? source.u8() : first;
      switch (kind) {
        case KEY -> key(source, into.at(database), version);
        case ELEMENTS -> elements(source, into.at(database), version);
        case STRING_PART -> awaitedBytes += stringPart(source, into.at(database), version);
        case CALL ->
            calls.accept(new Call(database, source.signed(), source.u64(), arguments(source)));
        case SCRIPT, LOADED_SCRIPT -> scripts.accept(source.block(), kind == LOADED_SCRIPT);
        default ->
            throw new CorruptException(
                "record has unknown kind " + kind + " in slot migration data");
      }
    }
    return awaitedBytes;
  }

  private static void key(ByteSource source, Keyspace into, long version) {
    byte[] key = source.block();
    long expiresAt = source.varint() + Expirable.NEVER;
    source.signed(); // the version is an index in the source's log
    into.restore(key, ValueCodec.decode(source, into.hash()), expiresAt, version);
  }

  private static void elements(ByteSource source, Keyspace into, long version) {
    byte[] key = source.block();
    long expiresAt = source.varint() + Expirable.NEVER;
    int tag = source.u8();
    Value partial = into.take(key);
    Value value = partial == null ? ValueCodec.empty(tag, into.hash()) : partial;
    ValueCodec.grow(value, new ByteSource(source.block()));
    into.restore(key, value, expiresAt, version);
  }

  /** Writes into the string's final pages, so that the destination never holds it twice. */
  private static long stringPart(ByteSource source, Keyspace into, long version) {
    byte[] key = source.block();
    long expiresAt = source.varint() + Expirable.NEVER;
    StringValue encoding = (StringValue) ValueCodec.empty(source.u8(), into.hash());
    byte[] part = source.block();
    int offset = Math.toIntExact(source.varint());
    int length = Math.toIntExact(source.varint());
    StringValue string = offset == 0 ? zeros(length) : (StringValue) requireNonNull(into.take(key));
    string.write(offset, part);
    boolean becomesBare = offset + part.length == length && !encoding.isChangedInPlace();
    into.restore(key, becomesBare ? string.asBare() : string, expiresAt, version);
    return (offset == 0 ? length : 0L) - part.length;
  }

  /**
   * Its pages are one array until the parts replace them, because a replica expects an entry of a
   * migration to need no more memory than its own size.
   */
  private static StringValue zeros(int length) {
    byte[] page = new byte[PagedBytes.PAGE_BYTES];
    return StringValue.build(
        length, true, (at, count) -> count == page.length ? page : new byte[count]);
  }

  private static byte[][] arguments(ByteSource source) {
    byte[][] argv = new byte[source.count(1)][];
    Arrays.setAll(argv, i -> source.block());
    return argv;
  }
}
