package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.TransferCodec;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The commands with which a coordinator gathers values and returns them to their shards. No command
 * table has them, because they trust their payload.
 */
public final class ValueTransfer {
  private static final byte[] FETCH_NAME = Ascii.bytes("\0fetch");
  private static final byte[] STORE_NAME = Ascii.bytes("\0store");
  private static final byte[] DESCRIBE_NAME = Ascii.bytes("\0describe");
  private static final byte[] SUBSET_NAME = Ascii.bytes("\0subset");
  private static final byte[] UNCOUNTED = Ascii.bytes("UNCOUNTED");

  /** A value whose footprint is this many times the limit on replies is not worth measuring. */
  private static final int MAX_FOOTPRINT_PER_BYTE = 4;

  private static final Command FETCH =
      CommandSpec.read("FETCHVALUE key [UNCOUNTED]", ValueTransfer::fetchValue).command();
  private static final Command STORE =
      CommandSpec.write("STOREVALUE key [payload]", ValueTransfer::storeValue).command();
  private static final Command DESCRIBE =
      CommandSpec.read("DESCRIBEVALUE key max-bytes [UNCOUNTED]", ValueTransfer::describeValue)
          .command();
  private static final Command SUBSET =
      CommandSpec.read("FETCHSUBSET key min-size members", ValueTransfer::fetchSubset).command();

  /**
   * The reply to {@link #describe} for a key that exists.
   *
   * @param size its number of elements
   * @param payload null if the value is too large
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Description(String type, long size, long footprint, byte @Nullable [] payload) {
    /** Returns null if the key is absent. */
    public static @Nullable Description of(Reply reply) {
      if (!(reply instanceof Reply.Array array)) {
        return null;
      }
      List<? extends Reply> fields = array.elements();
      return new Description(
          ((Reply.Simple) fields.get(0)).text(),
          ((Reply.Int) fields.get(1)).value(),
          ((Reply.Int) fields.get(2)).value(),
          fields.get(3) instanceof Reply.Bulk bulk ? bulk.bytes() : null);
    }

    public boolean is(DataType<?> other) {
      return type.equals(other.toString());
    }
  }

  private ValueTransfer() {}

  /** The command that returns a key's {@link Description}, with a value of up to this footprint. */
  public static byte[][] describe(byte[] key, long maxBytes, boolean counted) {
    byte[][] argv = {DESCRIBE_NAME, key, Integers.format(maxBytes), UNCOUNTED};
    return counted ? Arrays.copyOf(argv, 3) : argv;
  }

  /**
   * The command that returns the payload of a {@link Subset}, or nil if that is empty.
   *
   * @param members a sequence of length-prefixed blocks
   */
  public static byte[][] subset(byte[] key, long minSize, byte[] members) {
    return new byte[][] {SUBSET_NAME, key, Integers.format(minSize), members};
  }

  /** The command that returns a key's payload, or nil. */
  public static byte[][] fetch(byte[] key) {
    return new byte[][] {FETCH_NAME, key};
  }

  /** Like {@link #fetch}, but it counts as neither a hit nor a miss. */
  public static byte[][] fetchUncounted(byte[] key) {
    return new byte[][] {FETCH_NAME, key, UNCOUNTED};
  }

  /** The command that gives a key this payload, or deletes it if that is null. */
  public static byte[][] store(byte[] key, byte @Nullable [] payload) {
    return payload == null
        ? new byte[][] {STORE_NAME, key}
        : new byte[][] {STORE_NAME, key, payload};
  }

  /** Looks up one of these commands, or else one of the table at any feature level. */
  public static @Nullable Command find(CommandTable table, byte[][] argv) {
    if (Arrays.equals(argv[0], FETCH_NAME)) {
      return FETCH;
    }
    if (Arrays.equals(argv[0], DESCRIBE_NAME)) {
      return DESCRIBE;
    }
    if (Arrays.equals(argv[0], SUBSET_NAME)) {
      return SUBSET;
    }
    return Arrays.equals(argv[0], STORE_NAME) ? STORE : table.find(argv);
  }

  private static Reply fetchValue(ReadContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    return payload(context, key, read(context, key, arguments.count() == 2));
  }

  private static Reply describeValue(ReadContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    Value value = read(context, key, arguments.count() == 3);
    if (value == null) {
      return Reply.NIL;
    }
    // The encoding of a short string depends on its key, so RENAME must see the value.
    boolean isSmall =
        value.footprint() <= arguments.integer(2) || value.encoding().equals("embstr");
    return Reply.array(
        new Reply.Simple(value.type().toString()),
        Reply.integer(value.weight()),
        Reply.integer(value.footprint()),
        isSmall ? payload(context, key, value) : Reply.NIL);
  }

  private static Reply fetchSubset(ReadContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    Value whole = read(context, key, false);
    return payload(
        context,
        key,
        Subset.of(context, whole, new ByteSource(arguments.at(3)), arguments.integer(2)));
  }

  private static @Nullable Value read(ReadContext context, byte[] key, boolean counted) {
    if (!counted) {
      context.keyspace().stats().inReadCommand(false);
    }
    return context.readAny(key);
  }

  private static Reply payload(ReadContext context, byte[] key, @Nullable Value value) {
    if (value == null) {
      return Reply.NIL;
    }
    Meter meter = context.meter();
    meter.work(Meter.product(value.weight(), Meter.ELEMENT_STEPS));
    long maxBytes = meter.replyBytesLeft();
    if (value.footprint() / MAX_FOOTPRINT_PER_BYTE > maxBytes) {
      meter.scratch(value.footprint()); // Fails without a pass over the value.
    }
    return Reply.bulk(
        TransferCodec.encode(value, context.expiresAtMillis(key), bytes -> meter.reply(1, bytes)));
  }

  private static Reply storeValue(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    if (arguments.count() > 2) {
      context.meter().store(TransferCodec.footprint(arguments.at(2)) - arguments.at(2).length);
      TransferCodec.Decoded decoded = TransferCodec.decode(arguments.at(2), context.hash());
      context.meter().worked(Meter.product(decoded.value().weight(), Meter.ELEMENT_STEPS));
      // It may have expired by this shard's clock.
      if (decoded.expiresAtMillis() == Expirable.NEVER
          || decoded.expiresAtMillis() > context.nowMillis()) {
        context.putSilently(key, decoded.value(), decoded.expiresAtMillis());
        return Reply.OK;
      }
    }
    context.remove(key);
    return Reply.OK;
  }

  /** Whether a command replaces its keys without reading their values. */
  public static boolean ignoresValues(Command command) {
    return command.equals(STORE)
        || command.fullName().equals("del")
        || command.fullName().equals("unlink");
  }
}
