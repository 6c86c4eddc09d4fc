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
import java.util.Collections;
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
  private static final int FIRST_KEY = 2;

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

  /** The most that a key takes beyond its two arguments. */
  private static final int KEY_BYTES = 96;

  /** The most that an element takes beyond its bytes: a hash and an unpacked score. */
  private static final int ELEMENT_BYTES = 14;

  private static final int KEY_STEPS = 64;
  private static final int PREFETCHED_KEYS = 32;

  private static final Command KEYS =
      CommandSpec.write("LOADKEYS replace key value [key value ...]", BulkLoadCommands::loadKeys)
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
    if (payload[0] == STREAM) {
      ByteSource source = afterExpiry(payload);
      source.varint();
      return StreamValue.read(source);
    }
    int from = 1 + ByteSink.varintBytes(expiresAtMillis(payload) - Expirable.NEVER);
    return PackedValue.read(FORMATS.get(payload[0]), payload, from, payload.length, hash);
  }

  private static ByteSource afterExpiry(byte[] payload) {
    ByteSource source = new ByteSource(payload);
    source.u8();
    source.varint();
    return source;
  }

  private static long expiresAtMillis(byte[] payload) {
    return payload[1] == 0
        ? Expirable.NEVER
        : new ByteSource(ByteBuffer.wrap(payload).position(1)).varint() + Expirable.NEVER;
  }

  /**
   * The command that stores keys of one shard, as a RESTORE for each would. It replies with the
   * positions, from 0, of the existing keys that it did not replace.
   */
  public static byte[][] keys(List<byte[]> keysAndPayloads, boolean replace) {
    List<byte[]> argv = new ArrayList<>(List.of(KEYS_NAME, Integers.format(replace ? 1 : 0)));
    argv.addAll(keysAndPayloads);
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
    for (int i = FIRST_KEY; i < argv.length; i += 2) {
      if (isMigrating.test(argv[i])) {
        Collections.addAll(migrating, argv[i], argv[i + 1]);
      }
    }
    return migrating.isEmpty() ? null : keys(migrating, arguments.integer(1) != 0);
  }

  private static Reply loadKeys(WriteContext context, Arguments arguments) {
    boolean replace = arguments.integer(1) != 0;
    int count = (arguments.count() - FIRST_KEY) / 2;
    context.meter().store((long) count * KEY_BYTES);
    context.meter().worked((long) count * KEY_STEPS);
    for (int at = FIRST_KEY + 1; at < arguments.count(); at += 2) {
      reserveIfStream(context.meter(), arguments.at(at));
    }
    List<Reply> existing = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      int at = FIRST_KEY + 2 * i;
      if (i % PREFETCHED_KEYS == 0) {
        prefetch(context, arguments, at, Math.min(PREFETCHED_KEYS, count - i));
      }
      if (replace || !context.exists(arguments.at(at))) {
        store(context, arguments.at(at), arguments.at(at + 1));
      } else {
        existing.add(Reply.integer(i));
      }
    }
    return Reply.array(existing);
  }

  private static void reserveIfStream(Meter meter, byte[] payload) {
    if (payload[0] == STREAM) {
      long footprint = afterExpiry(payload).varint();
      meter.store(Math.max(0, footprint - payload.length));
      meter.worked(footprint / STREAM_BYTES_PER_STEP);
    }
  }

  private static void prefetch(WriteContext context, Arguments arguments, int from, int count) {
    byte[][] keys = new byte[count][];
    for (int i = 0; i < count; i++) {
      keys[i] = arguments.at(from + 2 * i);
    }
    context.keyspace().prefetch(keys, count);
  }

  private static void store(WriteContext context, byte[] key, byte[] payload) {
    long expiresAtMillis = expiresAtMillis(payload);
    if (expiresAtMillis != Expirable.NEVER && expiresAtMillis <= context.nowMillis()) {
      context.remove(key);
      return;
    }
    context.recreate(
        key,
        value(payload, context.hash()),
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
