package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.TransferCodec;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The two commands with which a coordinator gathers values and returns them to their shards. No
 * command table has them, because they trust their payload.
 */
public final class ValueTransfer {
  private static final byte[] FETCH_NAME = Ascii.bytes("\0fetch");
  private static final byte[] STORE_NAME = Ascii.bytes("\0store");
  private static final byte[] UNCOUNTED = Ascii.bytes("UNCOUNTED");

  private static final Command FETCH =
      CommandSpec.read("FETCHVALUE key [UNCOUNTED]", ValueTransfer::fetchValue).command();
  private static final Command STORE =
      CommandSpec.write("STOREVALUE key [payload]", ValueTransfer::storeValue).command();

  private ValueTransfer() {}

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
    return Arrays.equals(argv[0], FETCH_NAME)
        ? FETCH
        : Arrays.equals(argv[0], STORE_NAME) ? STORE : table.find(argv);
  }

  private static Reply fetchValue(ReadContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    if (arguments.count() > 2) {
      context.keyspace().stats().inReadCommand(false);
    }
    Value value = context.readAny(key);
    if (value == null) {
      return Reply.NIL;
    }
    context.meter().work(Meter.product(value.weight(), Meter.ELEMENT_STEPS));
    context.meter().reply(1, value.footprint());
    context.meter().scratch(value.footprint()); // The buffer grows by doubling, and is then copied.
    return Reply.bulk(TransferCodec.encode(value, context.expiresAtMillis(key)));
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
