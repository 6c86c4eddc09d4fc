package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.NumberText;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * {@code redis}: the commands, and what Redis offers scripts besides.
 *
 * <p>Scripts are run by every replica from the log, so {@code set_repl} and {@code
 * replicate_commands} have nothing to choose; {@code log} checks its arguments and writes nothing,
 * for each replica would write it, and each again at every replay.
 */
public final class RedisLibrary {
  /** The Redis whose words these are. */
  private static final String VERSION = "7.2.4";

  private static final int VERSION_NUMBER = 0x070204;

  private static final int LOG_WARNING = 3;
  private static final int REPL_ALL = 3;

  /** Beyond so many digits a whole number is written with an exponent. */
  private static final double LAST_PLAIN = 1e17;

  /** The version of the protocol that the script has asked for: how replies look to it. */
  private static final class Protocol {
    int version = 2;
  }

  private RedisLibrary() {}

  /** All libraries that Redis adds to Lua's own. */
  public static List<Library> withItsKin() {
    return List.of(
        library(),
        BitLibrary.library(),
        JsonLibrary.library(),
        MessagePackLibrary.library(),
        StructLibrary.library());
  }

  private static Library library() {
    return withoutCommands()
        .function("call", call -> run(call, true))
        .function("pcall", call -> run(call, false))
        .function("acl_check_cmd", RedisLibrary::mayRun)
        .function("error_reply", RedisLibrary::errorReply)
        .function("status_reply", RedisLibrary::statusReply)
        .function("sha1hex", RedisLibrary::sha1hex)
        .function("setresp", RedisLibrary::setresp)
        .function("set_repl", RedisLibrary::setRepl)
        .function("replicate_commands", call -> call.give(true))
        .function("breakpoint", call -> call.give(false))
        .function("debug", call -> {})
        .value("REPL_NONE", 0)
        .value("REPL_AOF", 1)
        .value("REPL_SLAVE", 2)
        .value("REPL_REPLICA", 2)
        .value("REPL_ALL", REPL_ALL);
  }

  /** The part of {@code redis} that a library has while it is loaded, too. */
  public static Library withoutCommands() {
    return Library.named("redis")
        .function("log", RedisLibrary::log)
        .value("LOG_DEBUG", 0)
        .value("LOG_VERBOSE", 1)
        .value("LOG_NOTICE", 2)
        .value("LOG_WARNING", LOG_WARNING)
        .value("REDIS_VERSION", LuaString.constant(VERSION))
        .value("REDIS_VERSION_NUM", VERSION_NUMBER);
  }

  // ---------------------------------------------------------------- commands

  private static void run(Call call, boolean raises) {
    Reply reply = answer(call, call.host()::call);
    Object value =
        ReplyTables.toLua(reply, call.budget(), call.state(Protocol.class, Protocol::new).version);
    if (raises && reply instanceof Reply.Error) {
      throw new LuaError(value);
    }
    call.give(value);
  }

  private static void mayRun(Call call) {
    Reply reply = answer(call, call.host()::mayCall);
    if (reply instanceof Reply.Error wrong) {
      throw new LuaError(error(call, wrong.text()));
    }
    call.give(reply.equals(new Reply.Bool(true)));
  }

  private static Reply answer(Call call, Function<byte[][], Reply> host) {
    if (call.count() == 0) {
      return Reply.error("ERR Please specify at least one argument for this redis lib call");
    }
    byte[][] argv = new byte[call.count()][];
    for (int i = 0; i < argv.length; i++) {
      call.steps(1);
      switch (call.value(i + 1)) {
        case LuaString text -> argv[i] = text.bytes();
        case Double number -> argv[i] = digits(call, number);
        case null, default -> {
          return Reply.error("ERR Lua redis lib command arguments must be strings or integers");
        }
      }
    }
    return host.apply(argv);
  }

  /** A number with all its digits, where {@code tostring} would drop some. */
  private static byte[] digits(Call call, double number) {
    if (number == Math.rint(number)
        && Math.abs(number) < LAST_PLAIN
        && (number != 0 || 1 / number > 0)) {
      return Ascii.bytes(Long.toString((long) number));
    }
    call.steps(2L * NumberText.steps(number));
    return Ascii.bytes(NumberText.general(number, 17, false));
  }

  /** What a script has returned, as a reply. */
  public static Reply reply(Interpreter script, @Nullable Object result) {
    script.keepAlive(result);
    return ReplyTables.toReply(
        result, script.budget(), script.state(Protocol.class, Protocol::new).version);
  }

  /** Keys or arguments, as a script is given them. */
  public static LuaTable table(Budget budget, List<byte[]> texts) {
    LuaTable table = new LuaTable(budget, texts.size(), 0);
    for (int i = 0; i < texts.size(); i++) {
      byte[] text = texts.get(i);
      budget.bytes(LuaString.OVERHEAD_BYTES + text.length);
      table.put(i + 1, LuaString.of(text));
    }
    return table;
  }

  /** The words of an error for the client, its code first. */
  public static String errorWords(LuaError error) {
    if (!(error.value() instanceof LuaTable table)) {
      return "ERR " + Values.show(error.value());
    }
    LuaString words = Values.toText(table.get(ReplyTables.ERR));
    return words == null ? "ERR unknown error" : words.toString();
  }

  // ---------------------------------------------------------------- replies

  private static LuaTable error(Call call, String words) {
    return ReplyTables.single(call.budget(), ReplyTables.ERR, LuaString.of(words));
  }

  /** An error as the functions of {@code redis} raise it: a table, without the place. */
  public static LuaError refusal(Call call, String words) {
    return new LuaError(error(call, "ERR " + words));
  }

  private static @Nullable LuaString onlyText(Call call) {
    return call.count() == 1 && call.value(1) instanceof LuaString text ? text : null;
  }

  /** Takes {@code CODE words}, with or without Redis's dash; a word alone is no code. */
  private static void errorReply(Call call) {
    LuaString text = onlyText(call);
    if (text == null) {
      call.give(error(call, "ERR wrong number or type of arguments"));
      return;
    }
    call.stepsForBytes(4L * text.length());
    call.bytes(4L * text.length());
    String words = withoutLineEnds(text.toString());
    words = words.startsWith("-") ? words.substring(1) : words;
    call.give(error(call, words.indexOf(' ') < 0 ? "ERR " + words : words));
  }

  private static String withoutLineEnds(String words) {
    int end = words.length();
    while (end > 0 && (words.charAt(end - 1) == '\n' || words.charAt(end - 1) == '\r')) {
      end--;
    }
    return words.substring(0, end);
  }

  private static void statusReply(Call call) {
    LuaString text = onlyText(call);
    call.give(
        text == null
            ? error(call, "ERR wrong number or type of arguments")
            : ReplyTables.single(call.budget(), ReplyTables.OK, text));
  }

  // ---------------------------------------------------------------- the rest

  private static void sha1hex(Call call) {
    if (call.count() != 1) {
      throw refusal(call, "wrong number of arguments");
    }
    LuaString text = Values.toText(call.value(1));
    byte[] bytes = text == null ? new byte[0] : text.bytes();
    call.steps(20 + bytes.length / 8);
    call.give(LuaString.of(Sha1.hex(bytes)));
  }

  private static @Nullable Double firstAsNumber(Call call) {
    Object value = call.value(1);
    if (value instanceof LuaString text) {
      call.budget().scanOverhead(text.length());
    }
    return Values.toNumber(value);
  }

  private static void log(Call call) {
    if (call.count() < 2) {
      throw refusal(call, "redis.log() requires two arguments or more.");
    }
    Double level = firstAsNumber(call);
    if (level == null) {
      throw refusal(call, "First argument must be a number (log level).");
    }
    if (level < 0 || level > LOG_WARNING) {
      throw refusal(call, "Invalid debug level.");
    }
  }

  private static void setresp(Call call) {
    if (call.count() != 1) {
      throw refusal(call, "redis.setresp() requires one argument.");
    }
    Double version = firstAsNumber(call);
    if (version == null || (version != 2 && version != 3)) {
      throw refusal(call, "RESP version must be 2 or 3.");
    }
    call.state(Protocol.class, Protocol::new).version = version.intValue();
  }

  private static void setRepl(Call call) {
    if (call.count() != 1) {
      throw refusal(call, "redis.set_repl() requires two arguments.");
    }
    Double flags = firstAsNumber(call);
    if (flags != null && (flags.longValue() & ~REPL_ALL) != 0) {
      throw refusal(
          call, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
  }
}
