package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Filter for generated commands. Accepts those that the state machine executes without the node,
 * whose keys are all in one slot (the node sends CROSSSLOT), that do not depend on clock skew, and
 * that do not make a server allocate gigabytes.
 */
final class CommandFilter {
  /** Offsets from this value up are out of range; smaller ones allocate memory. */
  private static final long OUT_OF_RANGE_OFFSET = 1L << 32;

  private static final long SMALL_OFFSET = 100_000;

  /** Longer than any run. */
  private static final long LONG_TTL_SECONDS = 1_000_000;

  /** An expiration time that no run reaches, in Unix seconds. */
  private static final long FAR_FUTURE_SECONDS = 4_000_000_000L;

  /**
   * From Redis 7.2 on, these create their consumer even if it receives nothing, so for 7.0 the
   * fuzzer creates it first.
   */
  private static final Set<String> CONSUMER_COMMANDS = Set.of("XREADGROUP", "XCLAIM", "XAUTOCLAIM");

  private static final Set<String> OFFSET_COMMANDS =
      Set.of("SETRANGE", "SETBIT", "GETBIT", "BITFIELD", "BITFIELD_RO");
  private static final Set<String> RANDOM_COMMANDS =
      Set.of("SPOP", "SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER", "RANDOMKEY");
  private static final Set<String> CURSOR_COMMANDS = Set.of("SCAN", "SSCAN", "HSCAN", "ZSCAN");
  private static final Set<String> IDLE_TIME_COMMANDS = Set.of("XCLAIM", "XAUTOCLAIM", "XPENDING");

  /** Commands that assign scores to members. */
  private static final Set<String> SCORE_COMMANDS =
      Set.of(
          "ZADD",
          "ZINCRBY",
          "GEOADD",
          "GEORADIUS",
          "GEORADIUSBYMEMBER",
          "GEOSEARCHSTORE",
          "ZUNIONSTORE",
          "ZINTERSTORE",
          "ZDIFFSTORE",
          "ZRANGESTORE",
          "RESTORE");

  /** Commands that copy or move a value to another key. */
  private static final Set<String> COPY_RENAME_COMMANDS = Set.of("COPY", "RENAME", "RENAMENX");

  /** Commands that modify the bytes of a string. */
  private static final Set<String> STRING_EDIT_COMMANDS =
      Set.of("SETRANGE", "SETBIT", "APPEND", "BITFIELD", "BITOP");

  /** Below this value, Redis's sum of it and a bitfield's maximum overflows 64 bits. */
  private static final long MIN_SATURATING_VALUE = -(1L << 62);

  private final CommandTable table;
  private final ServerVersion oracle;

  CommandFilter(CommandTable table, ServerVersion oracle) {
    this.oracle = oracle;
    this.table = table;
  }

  boolean accepts(FuzzCommand line) {
    byte[][] argv = line.argv();
    Command command = table.find(argv);
    if (command == null
        || command.body() instanceof Body.Node
        || command.body() instanceof Body.Container
        || command.body() instanceof Body.Fixed) {
      return false;
    }
    return keysAreInOneSlot(command, argv)
        && !isNondeterministic(line)
        && isCheap(line)
        && isClockIndependent(line)
        && isDefined(line)
        && !getsTwoReplies(line);
  }

  /** Redis 8.8 answers SET with GET and a malformed digest with both the value and an error. */
  private static boolean getsTwoReplies(FuzzCommand line) {
    boolean get = false;
    boolean digest = false;
    for (int i = 3; line.name().equals("SET") && i < line.size(); i++) {
      get |= line.upperArg(i).equals("GET");
      digest |= line.upperArg(i).equals("IFDEQ") || line.upperArg(i).equals("IFDNE");
    }
    return get && digest;
  }

  /** Whether every command of a test case is accepted. */
  boolean acceptsAll(List<Step> steps) {
    FuzzCommand previous = FuzzCommand.of("");
    for (Step step : steps) {
      if (!step.isPipelined()) {
        continue;
      }
      for (FuzzCommand line : step.lines()) {
        if (!accepts(line) || (step.kind() == Step.Kind.TRANSACTION && !isQueued(line))) {
          return false;
        }
        if (namesConsumer(line)) {
          FuzzCommand consumer = consumer(line);
          if (consumer == null || !consumer.formatted().equals(previous.formatted())) {
            return false;
          }
        }
        previous = line;
      }
    }
    return true;
  }

  /** Whether the command must be preceded by one that creates its consumer. */
  boolean namesConsumer(FuzzCommand line) {
    return oracle.isBefore("7.2") && CONSUMER_COMMANDS.contains(line.name());
  }

  /**
   * Returns the command that creates the consumer named in {@code line}; null if its position
   * cannot be determined.
   */
  static @Nullable FuzzCommand consumer(FuzzCommand line) {
    int index = 1;
    if (line.name().equals("XREADGROUP")) {
      int streams = 1;
      while (streams < line.size() && !line.upperArg(streams).equals("STREAMS")) {
        streams++;
      }
      if (line.size() != streams + 3 || !line.upperArg(1).equals("GROUP")) {
        return null;
      }
      index = streams + 1;
    }
    boolean known =
        line.size() > 3
            && line.text(index).startsWith(ArgumentGenerator.TAG)
            && line.text(2).startsWith("group")
            && line.text(3).startsWith("consumer");
    return known
        ? FuzzCommand.of("XGROUP", "CREATECONSUMER", line.text(index), line.text(2), line.text(3))
        : null;
  }

  /** Whether MULTI queues the command on both sides. Redis 7.0 has no WITHSCORE. */
  boolean isQueued(FuzzCommand line) {
    Command command = table.find(line.argv());
    boolean needsRedis72 =
        line.size() >= 4 && (line.name().equals("ZRANK") || line.name().equals("ZREVRANK"));
    return command != null
        && command.acceptsCount(line.size())
        && !(needsRedis72 && oracle.isBefore("7.2"))
        && hasUnambiguousKeys(line);
  }

  /**
   * Whether Redis finds the same key positions as we do. Redis parses numkeys like C's atoi, treats
   * STORE in any position as introducing a key, and replies CROSSSLOT before any other check. A
   * single command then has no effect, but a transaction is aborted as a whole.
   */
  private static boolean hasUnambiguousKeys(FuzzCommand line) {
    return switch (line.name()) {
      case "ZUNION", "ZINTER", "ZDIFF", "ZINTERCARD", "SINTERCARD", "LMPOP", "ZMPOP" ->
          number(line.argv()[1]) > 0;
      case "ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE" -> number(line.argv()[2]) > 0;
      case "GEORADIUS", "GEORADIUSBYMEMBER", "SORT" -> {
        for (int i = 1; i < line.size(); i++) {
          if (line.upperArg(i).startsWith("STORE")
              && (i + 1 == line.size() || !line.text(i + 1).startsWith(ArgumentGenerator.TAG))) {
            yield false;
          }
        }
        yield true;
      }
      default -> true;
    };
  }

  private static boolean keysAreInOneSlot(Command command, byte[][] argv) {
    if (!command.acceptsCount(argv.length)) {
      return true;
    }
    int[] keyIndexes = command.keyIndexes(argv);
    if (keyIndexes != null) {
      for (int index : keyIndexes) {
        if (!Ascii.text(argv[index]).startsWith(ArgumentGenerator.TAG)) {
          return false;
        }
      }
    }
    return true;
  }

  /** With a count of zero the reply is deterministic. */
  private static boolean isNondeterministic(FuzzCommand line) {
    return CURSOR_COMMANDS.contains(line.name())
        || (RANDOM_COMMANDS.contains(line.name()) && !line.upperArg(2).equals("0"));
  }

  private static boolean isCheap(FuzzCommand line) {
    if (!OFFSET_COMMANDS.contains(line.name())) {
      return true;
    }
    boolean fields = line.name().startsWith("BITFIELD");
    for (int i = 2; i < line.size(); i++) {
      boolean offset = fields ? isType(line.upperArg(i - 1)) : i == 2;
      String text = line.text(i);
      long number = number(Ascii.bytes(text.startsWith("#") ? text.substring(1) : text));
      if (offset && number > SMALL_OFFSET && number < OUT_OF_RANGE_OFFSET) {
        return false;
      }
    }
    return true;
  }

  /**
   * Excludes undocumented behavior: lexicographic ranges over differing scores, HyperLogLogs
   * modified as strings, and BITFIELD SAT with a value so low that Redis saturates in the wrong
   * direction.
   */
  private boolean isDefined(FuzzCommand line) {
    String name = line.name();
    boolean lexicographic = name.contains("LEX");
    boolean saturates = false;
    for (int i = 1; i < line.size(); i++) {
      lexicographic |= line.upperArg(i).equals("BYLEX");
      saturates |= line.upperArg(i).equals("SAT");
    }
    for (int i = 1; i < line.size(); i++) {
      // "*" uses the server's clock; 7.2 rejects IDs below the maximum deleted ID, 7.0 accepts them
      if ((name.equals("XADD") && line.text(i).equals("*"))
          || (name.equals("XSETID") && oracle.isBefore("7.2"))) {
        return false;
      }
      // short idle times depend on the clocks, and so does the order of entries claimed after them
      if (name.equals("XREADGROUP")
          && line.upperArg(i - 1).equals("CLAIM")
          && line.text(i).matches("[0-9]{1,8}")) {
        return false;
      }
      // we start a new stream node when entries are more than 62 bits of milliseconds apart; Redis
      // does not
      if (name.equals("XADD") && line.text(i).matches("[0-9]{19,}(-.*)?")) {
        return false;
      }
      if (name.equals("BITFIELD") && saturates && number(line.argv()[i]) < MIN_SATURATING_VALUE) {
        return false;
      }
      // Redis 8.8 truncates the index to 32 bits, and so overwrites another element
      if (name.equals("LSET") && i == 2 && !fitsInt(number(line.argv()[i]))) {
        return false;
      }

      // we accept these options of Valkey; Redis does not
      if (name.equals("HSETEX") && line.upperArg(i).matches("NX|XX")) {
        return false;
      }
      // Redis checks the slot of the first destination, although it stores into the last one
      if (name.startsWith("GEORADIUS") && isOverriddenDestinationInOtherSlot(line, i)) {
        return false;
      }
      char kind = kind(line, i);
      // only under its own kind of key is a stream left out of DUMP and RESTORE
      if (kind == 'r' && i == 1 && COPY_RENAME_COMMANDS.contains(name) && kind(line, 2) != 'r') {
        return false;
      }
      if (lexicographic && kind != 'x' && i == (name.equals("ZRANGESTORE") ? 2 : 1)) {
        return false;
      }
      if (kind == 'x' && SCORE_COMMANDS.contains(name) && (i == 1 || !name.endsWith("STORE"))) {
        return name.equals("ZADD") && hasOneScore(line);
      }
      if (kind == 'x' && i == 2 && COPY_RENAME_COMMANDS.contains(name)) {
        return false;
      }
      if (kind == 'p' && STRING_EDIT_COMMANDS.contains(name)) {
        return false;
      }
      if (kind == 't' && name.startsWith("PF")) {
        return false;
      }
      if (COPY_RENAME_COMMANDS.contains(name)
          && i <= 2
          && (kind == 'p') != (kind(line, 3 - i) == 'p')) {
        return false;
      }
    }
    return true;
  }

  private static boolean isOverriddenDestinationInOtherSlot(FuzzCommand line, int index) {
    boolean overridden = false;
    for (int i = index + 1; i < line.size(); i++) {
      overridden |= line.upperArg(i).startsWith("STORE");
    }
    return overridden && line.upperArg(index - 1).startsWith("STORE") && kind(line, index) == ' ';
  }

  private static boolean fitsInt(long number) {
    return number == (int) number;
  }

  /** Returns the type letter of the key at this index, or a space if the argument is not a key. */
  private static char kind(FuzzCommand line, int index) {
    String text = index < line.size() ? line.text(index) : "";
    return text.startsWith(ArgumentGenerator.TAG) && text.length() > ArgumentGenerator.TAG.length()
        ? text.charAt(ArgumentGenerator.TAG.length())
        : ' ';
  }

  /** Whether all scores are 0, assuming they follow the key without options. */
  private static boolean hasOneScore(FuzzCommand line) {
    for (int i = 2; i < line.size(); i += 2) {
      if (!line.text(i).equals("0")) {
        return false;
      }
    }
    return true;
  }

  private static boolean isType(String token) {
    return token.startsWith("U") || token.startsWith("I");
  }

  private static boolean isClockIndependent(FuzzCommand line) {
    for (int i = 2; i < line.size(); i++) {
      long number = number(line.argv()[i]);
      String previous = line.upperArg(i - 1);
      boolean safe =
          switch (line.name()) {
            case "EXPIRE", "SETEX", "HEXPIRE" -> i != 2 || isSafeTtl(number, 1);
            case "PEXPIRE", "PSETEX", "RESTORE", "HPEXPIRE" -> i != 2 || isSafeTtl(number, 1000);
            case "EXPIREAT", "HEXPIREAT" -> i != 2 || isOutsideRunTime(number, 1);
            case "PEXPIREAT", "HPEXPIREAT" -> i != 2 || isOutsideRunTime(number, 1000);
            case "HGETEX", "HSETEX", "SET", "GETEX", "MSETEX", "INCREX" ->
                switch (previous) {
                  case "EX" -> isSafeTtl(number, 1);
                  case "PX" -> isSafeTtl(number, 1000);
                  case "EXAT" -> isOutsideRunTime(number, 1);
                  case "PXAT" -> isOutsideRunTime(number, 1000);
                  default -> true;
                };
            default ->
                !IDLE_TIME_COMMANDS.contains(line.name())
                    || (i != 4 && !previous.equals("IDLE") && !previous.equals("TIME"))
                    || isSafeTtl(number, 1000);
          };
      if (!safe) {
        return false;
      }
    }
    return true;
  }

  /** Whether the TTL is not positive, or too long to elapse during a run. */
  private static boolean isSafeTtl(long number, long unitsPerSecond) {
    return number <= 0 || number / unitsPerSecond >= LONG_TTL_SECONDS;
  }

  /** Whether an accepted absolute expiration time is in the past. */
  static boolean isPast(byte[] time) {
    return number(time) < LONG_TTL_SECONDS * 1000;
  }

  private static boolean isOutsideRunTime(long number, long unitsPerSecond) {
    long seconds = number / unitsPerSecond;
    return seconds < LONG_TTL_SECONDS || seconds > FAR_FUTURE_SECONDS;
  }

  /** Parses an integer; returns 0 if the bytes are not one. */
  private static long number(byte[] bytes) {
    return bytes.length <= Integers.MAX_LENGTH && Integers.isStrict(bytes)
        ? Integers.parseStrict(bytes)
        : 0;
  }
}
