package io.flotilla.statemachine.commands.strings;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.bytes.PagedBytes;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** GET, and its variants that also delete the key or change its TTL. */
final class StringGetCommands {
  /** The keyspace returns copies of strings up to this length. */
  private static final int COPIED_LENGTH = 256;

  static List<CommandSpec> specs() {
    return List.of(
        read("GET key", StringGetCommands::get)
            .summary("Reads a string.")
            .complexity("O(1)")
            .flags(FAST),
        read("STRLEN key", StringGetCommands::strlen)
            .summary("Reports the size of a string in bytes.")
            .since("2.2.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RO),
        write("GETDEL key", StringGetCommands::getdel)
            .summary("Reads a string and deletes its key.")
            .since("6.2.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RW, ACCESS, DELETE),
        write("GETEX key [" + ExpireOption.SYNTAX + " | PERSIST]", StringGetCommands::getex)
            .summary("Reads a string and sets or clears its TTL.")
            .since("6.2.0")
            .complexity("O(1)")
            .flags(FAST)
            .keyFlags(RW, ACCESS, UPDATE));
  }

  private StringGetCommands() {}

  private static Reply get(ReadContext context, Arguments arguments) {
    return value(context, arguments.at(1));
  }

  /** Returns a key's string as a reply. Fails with WRONGTYPE for other types. */
  private static Reply value(ReadContext context, byte[] key) {
    StringValue value = context.read(key, DataType.STRING);
    return value == null ? Reply.NIL : whole(context.meter(), value);
  }

  /** Like GET, for a write that returns the string that it replaces or deletes. */
  static Reply oldValue(WriteContext context, byte[] key) {
    context.countLookup(key);
    return value(context, key);
  }

  /** Returns a whole string as a command's reply. Only its destination can reject it. */
  static Reply whole(Meter meter, StringValue value) {
    meter.checkDestination(value.length());
    if (isShared(value)) {
      meter.valueReply(0);
      meter.sharedReply(value.length());
    } else {
      meter.valueReply(value.length());
    }
    return meter.isReplyNeeded() ? reply(value) : Reply.NIL;
  }

  /** Returns a whole string as a reply that is already charged. */
  static Reply reply(StringValue value) {
    PagedBytes pages = value.pages();
    return pages == null ? Reply.bulk(value.bytes()) : new Reply.Bulk(pages);
  }

  /** Whether a reply is charged as sharing the keyspace's own bytes. */
  static boolean isShared(StringValue value) {
    return value.length() > COPIED_LENGTH && !value.isChangedInPlace();
  }

  private static Reply strlen(ReadContext context, Arguments arguments) {
    StringValue value = context.read(arguments.at(1), DataType.STRING);
    return value == null ? Reply.ZERO : Reply.integer(value.length());
  }

  private static Reply getdel(WriteContext context, Arguments arguments) {
    Reply reply = oldValue(context, arguments.at(1));
    context.remove(arguments.at(1));
    return reply;
  }

  private static Reply getex(WriteContext context, Arguments arguments) {
    ExpireOption expire = null;
    boolean persists = false;
    int amountIndex = 0;
    for (int i = 2; i < arguments.count(); i++) {
      ExpireOption option;
      if (arguments.is(i, "PERSIST") && expire == null) {
        persists = true;
      } else if ((option = ExpireOption.at(arguments, i)) != null
          && !persists
          && (expire == null || expire == option)
          && i + 1 < arguments.count()) {
        expire = option;
        amountIndex = ++i;
      } else {
        throw arguments.syntaxError();
      }
    }
    byte[] key = arguments.at(1);
    context.countLookup(key);
    StringValue value = context.read(key, DataType.STRING);
    if (value == null) {
      return Reply.NIL; // before parsing the time: a missing key hides an invalid one
    }
    Reply reply = whole(context.meter(), value);
    if (expire != null) {
      long now = context.nowMillis();
      long expiresAtMillis = expire.expiresAtMillis(arguments.integer(amountIndex), now, "getex");
      if (expire.isAbsolute() && expiresAtMillis <= now) {
        context.remove(key);
      } else {
        context.checkFreeForTtl(key);
        context.expireAt(key, expiresAtMillis);
      }
    } else if (persists && context.expiresAtMillis(key) != Expirable.NEVER) {
      context.persist(key);
    }
    return reply;
  }
}
