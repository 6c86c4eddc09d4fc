package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisVersion;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.interpreter.Interpreter;
import io.flotilla.statemachine.scripting.interpreter.Library;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.CNumberFormat;
import io.flotilla.statemachine.scripting.values.LuaError;
import io.flotilla.statemachine.scripting.values.LuaString;
import io.flotilla.statemachine.scripting.values.LuaTable;
import io.flotilla.statemachine.scripting.values.Values;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The {@code redis} library: command execution and Redis's other helpers for scripts.
 *
 * <p>Every replica runs scripts from the log, so {@code set_repl} and {@code replicate_commands}
 * have no effect. {@code log} validates its arguments but writes nothing, because every replica
 * would log the message, and again on every replay.
 */
public final class RedisLibrary {
  private static final int LOG_WARNING = 3;

  /** Redis truncates log messages at about this length too. */
  private static final int MAX_LOG_BYTES = 1024;

  private static final int REPL_ALL = 3;

  /** The work of formatting a number that is not a 64-bit integer. */
  private static final int FRACTION_STEPS = 20;

  /** Below feature level 3, integers of this magnitude or more are formatted with an exponent. */
  private static final double EXPONENT_THRESHOLD = 1e17;

  /** The RESP version selected by the script, which determines how replies are converted. */
  private static final class Protocol {
    int version = 2;
  }

  private RedisLibrary() {}

  /** All libraries that Redis adds to the standard ones. */
  public static List<Library> allRedisLibraries(RedisVersion version) {
    boolean isRedis8 = version.major() >= RedisVersion.REDIS_8.major();
    List<Library> libraries =
        new ArrayList<>(
            List.of(
                library(version),
                BitLibrary.library(),
                JsonLibrary.library(isRedis8),
                MessagePackLibrary.library(),
                StructLibrary.library()));
    if (isRedis8) {
      libraries.add(OsLibrary.library());
    }
    return libraries;
  }

  private static Library library(RedisVersion version) {
    return withoutCommands(version)
        .function("call", call -> run(call, true))
        .function("pcall", call -> run(call, false))
        .function("acl_check_cmd", RedisLibrary::aclCheckCmd)
        .function("error_reply", RedisLibrary::errorReply)
        .function("status_reply", RedisLibrary::statusReply)
        .function("sha1hex", RedisLibrary::sha1hex)
        .function("setresp", RedisLibrary::setresp)
        .function("set_repl", RedisLibrary::setRepl)
        .function("replicate_commands", call -> call.push(true))
        .function("breakpoint", call -> call.push(false))
        .function("debug", call -> {})
        .value("REPL_NONE", 0)
        .value("REPL_AOF", 1)
        .value("REPL_SLAVE", 2)
        .value("REPL_REPLICA", 2)
        .value("REPL_ALL", REPL_ALL);
  }

  /** The subset of {@code redis} that is also available while a function library is loading. */
  public static Library withoutCommands(RedisVersion version) {
    return Library.named("redis")
        .function("log", RedisLibrary::log)
        .value("LOG_DEBUG", 0)
        .value("LOG_VERBOSE", 1)
        .value("LOG_NOTICE", 2)
        .value("LOG_WARNING", LOG_WARNING)
        .value("REDIS_VERSION", LuaString.constant(version.toString()))
        .value("REDIS_VERSION_NUM", version.number());
  }

  // ---------------------------------------------------------------- commands

  private static void run(Call call, boolean raises) {
    Reply reply =
        callHost(call, call.isStatement() ? call.host()::callForEffect : call.host()::call);
    int protocol = call.state(Protocol.class, Protocol::new).version;
    if (reply instanceof Reply.ByProtocol forms) { // one form may be an error
      reply = protocol == 3 ? forms.resp3() : forms.resp2();
    }
    Object value = ReplyConverter.toLua(reply, call.budget(), protocol);
    if (raises && reply instanceof Reply.Error) {
      throw new LuaError(value);
    }
    call.push(value);
  }

  private static void aclCheckCmd(Call call) {
    Reply reply = callHost(call, call.host()::checkPermission);
    if (reply instanceof Reply.Error errorReply) {
      throw new LuaError(error(call, errorReply.text()));
    }
    call.push(reply.equals(new Reply.Bool(true)));
  }

  private static Reply callHost(Call call, Function<byte[][], Reply> host) {
    if (call.count() == 0) {
      return Reply.error("ERR Please specify at least one argument for this redis lib call");
    }
    byte[][] argv = new byte[call.count()][];
    for (int i = 0; i < argv.length; i++) {
      call.chargeSteps(1);
      switch (call.value(i + 1)) {
        case LuaString text -> argv[i] = text.bytes();
        case Double number -> argv[i] = formatNumber(call, number);
        case null, default -> {
          return Reply.error("ERR Lua redis lib command arguments must be strings or integers");
        }
      }
    }
    return host.apply(argv);
  }

  /** Formats a number with the fewest digits that parse back to it. Zero has no sign. */
  private static byte[] formatNumber(Call call, double number) {
    if (!followsRedis8(call)) {
      return formatWith17Digits(call, number);
    }
    if (number != (long) number) {
      call.chargeSteps(FRACTION_STEPS);
    }
    return Ascii.bytes(number == 0 ? "0" : Doubles.format(number));
  }

  /** Formats a number as Redis 7.0 does. */
  private static byte[] formatWith17Digits(Call call, double number) {
    if (number == Math.rint(number)
        && Math.abs(number) < EXPONENT_THRESHOLD
        && (number != 0 || 1 / number > 0)) {
      return Ascii.bytes(Long.toString((long) number));
    }
    call.chargeSteps(2L * CNumberFormat.steps(number));
    return Ascii.bytes(CNumberFormat.general(number, 17, false));
  }

  /** Converts a script's return value to a reply. */
  public static Reply reply(Interpreter script, @Nullable Object result) {
    script.keepAlive(result);
    return ReplyConverter.toReply(
        result, script.budget(), script.state(Protocol.class, Protocol::new).version);
  }

  /** Converts keys or arguments to the table that a script receives. */
  public static LuaTable table(Budget budget, List<byte[]> texts) {
    LuaTable table = new LuaTable(budget, texts.size(), 0);
    for (int i = 0; i < texts.size(); i++) {
      byte[] text = texts.get(i);
      budget.chargeBytes(LuaString.OVERHEAD_BYTES + text.length);
      table.put(i + 1, LuaString.of(text));
    }
    return table;
  }

  /** The error message for the client, starting with its error code. */
  public static String errorMessage(LuaError error) {
    if (!(error.value() instanceof LuaTable table)) {
      return "ERR " + Values.tostring(error.value());
    }
    LuaString message = Values.toLuaString(table.get(ReplyConverter.ERR));
    return message == null ? "ERR unknown error" : message.toString();
  }

  // ---------------------------------------------------------------- replies

  private static LuaTable error(Call call, String message) {
    return ReplyConverter.single(call.budget(), ReplyConverter.ERR, LuaString.of(message));
  }

  /**
   * Creates an error as the {@code redis} functions raise it: a table, without a script position.
   */
  public static LuaError redisError(Call call, String message) {
    return new LuaError(error(call, "ERR " + message));
  }

  private static @Nullable LuaString singleStringArgument(Call call) {
    return call.count() == 1 && call.value(1) instanceof LuaString text ? text : null;
  }

  /**
   * Accepts {@code CODE message}, with or without a leading dash; a single word is not treated as a
   * code.
   */
  private static void errorReply(Call call) {
    LuaString text = singleStringArgument(call);
    if (text == null) {
      call.push(error(call, "ERR wrong number or type of arguments"));
      return;
    }
    call.chargeStepsForBytes(4L * text.length());
    call.chargeBytes(4L * text.length());
    String message = withoutLineEnds(text.toString());
    message = message.startsWith("-") ? message.substring(1) : message;
    call.push(error(call, message.indexOf(' ') < 0 ? "ERR " + message : message));
  }

  private static String withoutLineEnds(String message) {
    int end = message.length();
    while (end > 0 && (message.charAt(end - 1) == '\n' || message.charAt(end - 1) == '\r')) {
      end--;
    }
    return message.substring(0, end);
  }

  private static void statusReply(Call call) {
    LuaString text = singleStringArgument(call);
    call.push(
        text == null
            ? error(call, "ERR wrong number or type of arguments")
            : ReplyConverter.single(call.budget(), ReplyConverter.OK, text));
  }

  // ---------------------------------------------------------------- other functions

  private static void sha1hex(Call call) {
    if (call.count() != 1) {
      throw redisError(call, "wrong number of arguments");
    }
    LuaString text = Values.toLuaString(call.value(1));
    byte[] bytes = text == null ? new byte[0] : text.bytes();
    call.chargeSteps(20 + bytes.length / 8);
    call.push(LuaString.of(Sha1.hex(bytes)));
  }

  private static @Nullable Double firstAsNumber(Call call) {
    Object value = call.value(1);
    if (value instanceof LuaString text) {
      call.budget().chargeScan(text.length());
    }
    return Values.toNumber(value);
  }

  private static boolean followsRedis8(Call call) {
    return call.host().featureLevel() >= FeatureLevel.REDIS_8;
  }

  private static void log(Call call) {
    if (call.count() < 2) {
      throw redisError(call, "redis.log() requires two arguments or more.");
    }
    Double level = firstAsNumber(call);
    if (level == null) {
      throw redisError(call, "First argument must be a number (log level).");
    }
    if (level < 0 || level > LOG_WARNING) {
      throw redisError(call, followsRedis8(call) ? "Invalid log level." : "Invalid debug level.");
    }
    call.host().log(level.intValue(), () -> logMessage(call));
  }

  /** Only one replica builds the message, so this must not be charged. */
  private static byte[] logMessage(Call call) {
    ByteSink message = new ByteSink(MAX_LOG_BYTES);
    for (int i = 2; i <= call.count() && message.size() < MAX_LOG_BYTES; i++) {
      LuaString part = Values.toLuaString(call.value(i));
      if (part != null) {
        if (i > 2) {
          message.u8(' ');
        }
        for (int at = 0; at < part.length() && message.size() < MAX_LOG_BYTES; at++) {
          message.u8(part.byteAt(at));
        }
      }
    }
    return message.toByteArray();
  }

  private static void setresp(Call call) {
    if (call.count() != 1) {
      throw redisError(call, "redis.setresp() requires one argument.");
    }
    Double version = firstAsNumber(call);
    if (version == null || (version != 2 && version != 3)) {
      throw redisError(call, "RESP version must be 2 or 3.");
    }
    call.state(Protocol.class, Protocol::new).version = version.intValue();
  }

  private static void setRepl(Call call) {
    if (call.count() != 1) {
      String expected = followsRedis8(call) ? "one argument" : "two arguments";
      throw redisError(call, "redis.set_repl() requires " + expected + ".");
    }
    Double flags = firstAsNumber(call);
    if (flags != null && (flags.longValue() & ~REPL_ALL) != 0) {
      throw redisError(
          call, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
  }
}
