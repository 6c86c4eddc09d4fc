package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.PackedParts;
import io.flotilla.statemachine.datatypes.PackedValue;
import io.flotilla.statemachine.datatypes.PackedValue.Format;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The commands with which a node stores values that it has already validated and packed. Replicas
 * copy the bytes without decoding elements. No command table has these commands, so neither a
 * client nor a script can call them.
 *
 * <p>The payload of a key is {@code format:u8 expiresAt+1:varint} and a {@link PackedValue}. A
 * stream has {@code footprint:varint} and its snapshot form instead.
 */
public final class BulkLoadCommands {
  /** For {@link #part}, the version of a key that does not exist, and the reply if it fails. */
  public static final long NO_VERSION = -1;

  /** Versions are local to a shard, so the destination of a slot migration compares none. */
  private static final long ANY_VERSION = -2;

  private static final byte[] KEYS_NAME = Ascii.bytes("\0loadkeys");
  private static final byte[] PART_NAME = Ascii.bytes("\0loadpart");
  private static final int FIRST_KEY = 3;

  /** One argument has the payloads of all keys, as blocks, so that it is copied as a whole. */
  private static final int PAYLOADS = 2;

  /** The formats, at the index of their code. */
  private static final List<Format> FORMATS =
      List.of(
          Format.STRING,
          Format.STRING_CHANGED_IN_PLACE,
          Format.HASH,
          Format.LIST,
          Format.SET,
          Format.INTEGER_SET,
          Format.SORTED_SET);

  /** The code after those of the formats. */
  private static final int STREAM = 7;

  /** A stream's entries are visited once, and its groups are rebuilt. */
  private static final int STREAM_BYTES_PER_STEP = 4;

  /** The most that a key takes beyond its name and payload. */
  private static final int KEY_BYTES = 96;

  /** The most that an element takes beyond its bytes: a hash and an unpacked score. */
  private static final int ELEMENT_BYTES = 14;

  private static final int KEY_STEPS = 64;

  private static final Command KEYS =
      CommandSpec.write("LOADKEYS replace payloads key [key ...]", BulkLoadCommands::loadKeys)
          .flags(DENYOOM)
          .command();
  private static final Command PART =
      CommandSpec.write("LOADPART key version milliseconds part", BulkLoadCommands::loadPart)
          .flags(DENYOOM)
          .command();

  private BulkLoadCommands() {}

  public static boolean contains(Command command) {
    return command.equals(KEYS) || command.equals(PART);
  }

  /** Returns the one of these commands that the arguments name, or null. */
  public static @Nullable Command find(byte[][] argv) {
    return Arrays.equals(argv[0], KEYS_NAME)
        ? KEYS
        : Arrays.equals(argv[0], PART_NAME) ? PART : null;
  }

  /** Looks up a command of a log entry: one of the table, or one of these. */
  public static @Nullable Command find(CommandTable table, byte[][] argv, int featureLevel) {
    Command command = table.find(argv, featureLevel);
    return command == null && featureLevel >= FeatureLevel.BULK_LOADS ? find(argv) : command;
  }

  /** Encodes a value for {@link #keys}. It keeps its encoding, regardless of the shard's limits. */
  public static byte[] payload(PackedValue value, long expiresAtMillis) {
    long expiry = expiresAtMillis - Expirable.NEVER;
    ByteSink sink = new ByteSink(1 + ByteSink.varintBytes(expiry) + value.length());
    sink.u8(FORMATS.indexOf(value.format())).varint(expiry);
    value.write(sink.array(), sink.size());
    return sink.array();
  }

  /** Encodes any value, or returns null if it has no payload of about this size or less. */
  public static byte @Nullable [] payload(Value value, long expiresAtMillis, long maxBytes) {
    if (value instanceof StreamValue stream && stream.footprint() <= maxBytes) {
      ByteSink sink = new ByteSink((int) stream.footprint());
      stream.write(
          sink.u8(STREAM).varint(expiresAtMillis - Expirable.NEVER).varint(stream.footprint()));
      return sink.toByteArray();
    }
    PackedValue packed = PackedValue.of(value);
    return packed == null || packed.length() > maxBytes ? null : payload(packed, expiresAtMillis);
  }

  /** Returns the value in a {@link #payload}. */
  public static Value value(byte[] payload, SipHash hash) {
    return new Payload(payload, 0, payload.length).value(hash);
  }

  /** A {@link #payload} within an array. */
  private static final class Payload {
    private final byte[] array;
    private final int from;
    private final int to;

    Payload(byte[] array, int from, int to) {
      this.array = array;
      this.from = from;
      this.to = to;
    }

    static List<Payload> split(byte[] blocks) {
      List<Payload> payloads = new ArrayList<>();
      for (ByteSource source = new ByteSource(blocks); source.remaining() > 0; ) {
        int length = source.count(1);
        int from = blocks.length - source.remaining();
        payloads.add(new Payload(blocks, from, from + length));
        source.skip(length);
      }
      return payloads;
    }

    long expiresAtMillis() {
      return (array[from + 1] == 0 ? 0 : sourceAt(from + 1).varint()) + Expirable.NEVER;
    }

    Value value(SipHash hash) {
      if (array[from] != STREAM) {
        return PackedValue.read(FORMATS.get(array[from]), array, contentAt(), to, hash);
      }
      ByteSource source = sourceAt(contentAt());
      source.varint();
      return StreamValue.read(source);
    }

    void reserveIfStream(Meter meter) {
      if (array[from] == STREAM) {
        long footprint = sourceAt(contentAt()).varint();
        meter.store(Math.max(0, footprint - (to - from)));
        meter.worked(footprint / STREAM_BYTES_PER_STEP);
      }
    }

    ByteBuffer bytes() {
      return ByteBuffer.wrap(array, from, to - from);
    }

    private int contentAt() {
      return from + 1 + ByteSink.varintBytes(expiresAtMillis() - Expirable.NEVER);
    }

    private ByteSource sourceAt(int at) {
      return new ByteSource(bytes().position(at));
    }
  }

  /**
   * The command that stores keys of one shard, as a RESTORE for each would. It replies with the
   * positions, from 0, of the existing keys that it did not replace.
   */
  public static byte[][] keys(List<byte[]> keys, List<ByteBuffer> payloads, boolean replace) {
    int bytes = 0;
    for (ByteBuffer each : payloads) {
      bytes += ByteSink.varintBytes(each.remaining()) + each.remaining();
    }
    ByteSink blocks = new ByteSink(bytes);
    for (ByteBuffer each : payloads) {
      blocks.block(each.array(), each.arrayOffset() + each.position(), each.remaining());
    }
    List<byte[]> argv =
        new ArrayList<>(List.of(KEYS_NAME, Integers.format(replace ? 1 : 0), blocks.array()));
    argv.addAll(keys);
    return argv.toArray(byte[][]::new);
  }

  /**
   * The command that adds one of the {@link PackedParts} to a key and sets its TTL. It replies with
   * the key's new version.
   *
   * @param version the reply to the previous part. It proves that no client has changed the value,
   *     which could make this part invalid.
   */
  public static byte[][] part(byte[] key, long version, long ttlMillis, byte[] part) {
    return new byte[][] {
      PART_NAME, key, Integers.format(version), Integers.format(ttlMillis), part
    };
  }

  /**
   * Returns the call that repeats the effect of one on the migrating keys, or null if it had none.
   */
  public static byte @Nullable [][] forMigration(
      byte[][] argv, Reply reply, Predicate<byte[]> isMigrating) {
    Arguments arguments = new Arguments(argv);
    if (Arrays.equals(argv[0], PART_NAME)) {
      return isMigrating.test(argv[1]) && !reply.equals(Reply.integer(NO_VERSION))
          ? part(argv[1], ANY_VERSION, arguments.integer(3), argv[4])
          : null;
    }
    List<byte[]> migrating = new ArrayList<>();
    List<ByteBuffer> payloads = new ArrayList<>();
    int at = FIRST_KEY;
    for (Payload payload : Payload.split(argv[PAYLOADS])) {
      byte[] key = argv[at++];
      if (isMigrating.test(key)) {
        migrating.add(key);
        payloads.add(payload.bytes());
      }
    }
    return migrating.isEmpty() ? null : keys(migrating, payloads, arguments.integer(1) != 0);
  }

  private static Reply loadKeys(WriteContext context, Arguments arguments) {
    boolean replace = arguments.integer(1) != 0;
    List<Payload> payloads = Payload.split(arguments.at(PAYLOADS));
    int count = payloads.size();
    context.meter().store((long) count * KEY_BYTES);
    context.meter().worked((long) count * KEY_STEPS);
    payloads.forEach(payload -> payload.reserveIfStream(context.meter()));
    List<Reply> existing = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      int at = FIRST_KEY + i;
      if (i % ReadContext.PREFETCHED_KEYS == 0) {
        context.prefetch(arguments, at);
      }
      if (replace || !context.exists(arguments.at(at))) {
        store(context, arguments.at(at), payloads.get(i));
      } else {
        existing.add(Reply.integer(i));
      }
    }
    return Reply.array(existing);
  }

  private static void store(WriteContext context, byte[] key, Payload payload) {
    long expiresAtMillis = payload.expiresAtMillis();
    if (expiresAtMillis != Expirable.NEVER && expiresAtMillis <= context.nowMillis()) {
      context.remove(key);
      return;
    }
    context.recreate(
        key,
        payload.value(context.hash()),
        expiresAtMillis,
        () -> context.notifyEvent(NotificationClass.GENERIC, "restore", key));
  }

  private static Reply loadPart(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    long expected = arguments.integer(2);
    byte[] part = arguments.at(4);
    long version = context.exists(key) ? context.keyspace().versionOf(key) : NO_VERSION;
    if (version != expected && expected != ANY_VERSION) {
      return Reply.integer(NO_VERSION);
    }
    Value empty = PackedParts.emptyValue(part, context.hash());
    long elements = PackedParts.elements(part);
    context.meter().store(2L * part.length + Math.min(elements, part.length) * ELEMENT_BYTES);
    context.meter().worked(elements * Meter.ELEMENT_STEPS);
    Value existing = context.modify(key, empty.type());
    Value value = existing == null ? empty : existing;
    if (!value.encoding().equals(empty.encoding())) {
      return Reply.integer(NO_VERSION);
    }
    PackedParts.add(part, value);
    context.changed(key, value, NotificationClass.GENERIC, "restore");
    context.expireAt(key, context.nowMillis() + arguments.integer(3));
    return Reply.integer(context.keyspace().versionOf(key));
  }
}
