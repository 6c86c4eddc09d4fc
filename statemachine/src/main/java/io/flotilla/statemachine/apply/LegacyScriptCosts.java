package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.BudgetExceeded;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Limits and costs of logged scripts below feature level 3. They must never change, because such
 * entries must replay as they first ran. {@link MeteredScript} replaces them.
 *
 * <p>Each command is charged steps before it runs, based on its arguments and the values it may
 * iterate over, and the bytes it stores are counted. Replies are charged when they are converted to
 * Lua values.
 */
final class LegacyScriptCosts implements ScriptBudget {
  private static final long MAX_STEPS = 20_000_000;
  private static final long MAX_HEAP_BYTES = 64L << 20;
  private static final int CALL_STEPS = 100;

  /** Total bytes that the scripts of one transaction may publish. */
  private static final long MAX_PUBLISHED_BYTES = 64 << 20;

  private static final int PUBLISHED_BYTES_PER_STEP = 2;

  /** Overhead of a queued message. */
  private static final int MESSAGE_BYTES = 64;

  /** Bytes that one script call may store: twice the maximum string length. */
  private static final long MAX_STORED_BYTES = 2L * StringValue.LEVEL_3_MAX_LENGTH;

  /** Approximate overhead of a stored element. */
  private static final int ELEMENT_BYTES = 16;

  /** Cost of looking up, copying or storing one element. */
  private static final int ELEMENT_STEPS = 16;

  /** Cost of sorting one element, including its comparisons. */
  private static final int SORTED_STEPS = 48;

  /** Elements scanned per step by commands that usually stop early. */
  private static final int SKIPPED_PER_STEP = 4;

  /** String bytes hashed or combined per step. */
  private static final int BYTES_PER_STEP = 16;

  /** Cost class of a command: how its work grows with the values of its keys. */
  private enum Work {
    /** Constant, apart from the elements it returns or removes. */
    NONE,
    /** May scan all elements. */
    SEARCH,
    /** Processes COUNT elements. */
    SCAN,
    /** Processes every element, or every byte of a string. */
    WHOLE,
    /** Looks up each element of the smallest value in the other values. */
    INTERSECTION,
    SORT,
    /** Proportional to the product of two lengths. */
    SQUARE
  }

  private final CommandExecutor executor;
  private final ReadContext context;
  private final Budget budget = new Budget(MAX_STEPS, MAX_HEAP_BYTES);
  private long storedBytes;

  LegacyScriptCosts(CommandExecutor executor, ReadContext context) {
    this.executor = executor;
    this.context = context;
  }

  @Override
  public Budget budget() {
    return budget;
  }

  @Override
  public int callSteps() {
    return CALL_STEPS;
  }

  @Override
  public @Nullable Reply chargeMessage(long bytes) {
    budget.chargeSteps(bytes / PUBLISHED_BYTES_PER_STEP);
    return executor.addPublishedBytes(bytes + MESSAGE_BYTES) > MAX_PUBLISHED_BYTES
        ? new Reply.Error("ERR The scripts of one transaction may publish 64 MiB in all")
        : null;
  }

  @Override
  public String error(BudgetExceeded overrun) {
    return "ERR " + overrun.message();
  }

  @Override
  public Reply runAndCharge(Command command, byte[][] argv, Supplier<Reply> run) {
    long argumentBytes = 0;
    for (byte[] argument : argv) {
      argumentBytes += argument.length;
    }
    budget.chargeSteps((long) ELEMENT_STEPS * argv.length + argumentBytes / BYTES_PER_STEP);
    budget.chargeSteps(traversalSteps(command, argv));
    if (!command.has(CommandFlag.DENYOOM)) {
      return run.get();
    }
    store(argumentBytes + (long) ELEMENT_BYTES * argv.length);
    byte[] target = destinationKey(command, argv);
    if (target == null) {
      return run.get();
    }
    long before = context.inspect(target) instanceof StringValue text ? text.length() : 0;
    Reply reply = run.get();
    Value result = context.inspect(target);
    long grown = result == null ? 0 : Math.max(0, bytes(result) - before);
    budget.chargeStepsForBytes(grown);
    store(grown);
    return reply;
  }

  private void store(long bytes) {
    storedBytes += bytes;
    if (storedBytes > MAX_STORED_BYTES) {
      throw new BudgetExceeded("script stored more than " + MAX_STORED_BYTES + " bytes");
    }
  }

  /**
   * Returns the key in which the command may store more data than its arguments contain, or null.
   * Zero padding by SETRANGE and similar commands has a separate limit.
   */
  static byte @Nullable [] destinationKey(Command command, byte[][] argv) {
    return switch (command.fullName()) {
      case "restore", "restore-asking", "pfadd", "pfmerge" -> argv[1];
      case "copy", "bitop" -> argv[2];
      case "sort", "georadius", "georadiusbymember" -> {
        int[] keyIndexes = command.keyIndexesAt(FeatureLevel.FIRST, argv);
        yield keyIndexes == null || keyIndexes.length < 2
            ? null
            : argv[keyIndexes[keyIndexes.length - 1]];
      }
      default -> command.fullName().endsWith("store") ? argv[1] : null;
    };
  }

  private static Work work(Command command) {
    return switch (command.fullName()) {
      case "sort", "sort_ro" -> Work.SORT;
      case "scan", "hscan", "sscan", "zscan" -> Work.SCAN;
      case "lcs" -> Work.SQUARE;
      case "sinter", "sintercard", "sinterstore", "zinter", "zintercard", "zinterstore" ->
          Work.INTERSECTION;
      case "sunion",
          "sunionstore",
          "sdiff",
          "sdiffstore",
          "zunion",
          "zunionstore",
          "zdiff",
          "zdiffstore",
          "copy",
          "dump",
          "keys",
          "bitop",
          "bitcount",
          "bitpos",
          "pfcount",
          "pfmerge" ->
          Work.WHOLE;
      case "del",
          "lrange",
          "lindex",
          "lset",
          "ltrim",
          "lmpop",
          "zmpop",
          "zrange",
          "zrevrange",
          "zrangebyscore",
          "zrevrangebyscore",
          "zrangebylex",
          "zrevrangebylex",
          "zremrangebyrank",
          "zremrangebyscore",
          "zremrangebylex",
          "xrange",
          "xrevrange",
          "xread",
          "xreadgroup",
          "xtrim",
          "geoadd",
          "geopos",
          "geodist",
          "geohash",
          "srandmember",
          "hrandfield",
          "zrandmember" ->
          Work.NONE;
      default -> command.isQuick() ? Work.NONE : Work.SEARCH;
    };
  }

  private long traversalSteps(Command command, byte[][] argv) {
    Work work = work(command);
    if (work == Work.NONE) {
      return 0;
    }

    int[] keyIndexes =
        Objects.requireNonNullElse(command.keyIndexesAt(FeatureLevel.FIRST, argv), new int[0]);
    int firstSource = command.fullName().endsWith("store") ? 2 : 1;
    List<Value> values =
        Arrays.stream(keyIndexes)
            .filter(keyIndex -> keyIndex >= firstSource)
            .mapToObj(keyIndex -> context.inspect(argv[keyIndex]))
            .filter(Objects::nonNull)
            .toList();
    long elements =
        command.keySpecs().isEmpty()
            ? context.keyspace().size()
            : values.stream().mapToLong(Value::weight).sum();
    return switch (work) {
      case NONE -> 0;
      case SCAN -> Math.min(elements, count(argv)) * ELEMENT_STEPS;
      case SEARCH -> elements / SKIPPED_PER_STEP;
      case WHOLE ->
          elements * ELEMENT_STEPS
              + values.stream().mapToLong(LegacyScriptCosts::length).sum() / BYTES_PER_STEP;
      case INTERSECTION ->
          values.stream().mapToLong(Value::weight).min().orElse(0) * values.size() * ELEMENT_STEPS;
      case SORT -> elements * SORTED_STEPS;
      case SQUARE ->
          values.stream().mapToLong(LegacyScriptCosts::length).reduce(1, (a, b) -> a * b);
    };
  }

  /**
   * Returns the largest COUNT among the arguments, or 0 if there is none, in which case only a few
   * elements are processed.
   */
  private static long count(byte[][] argv) {
    long count = 0;
    for (int i = 1; i < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i - 1], "COUNT") && Integers.isStrict(argv[i])) {
        count = Math.max(count, Integers.parseStrict(argv[i]));
      }
    }
    return count;
  }

  private static long length(Value value) {
    return value instanceof StringValue text ? text.length() : 0;
  }

  /**
   * Measures by content, as digests do, because the in-memory layout may differ on a restored
   * replica.
   */
  private long bytes(Value value) {
    if (value instanceof StringValue text) {
      return text.length();
    }
    budget.chargeSteps(value.weight() * ELEMENT_STEPS);
    ByteCount count = new ByteCount();
    value.emit(count);
    return count.bytes;
  }

  private static final class ByteCount implements ElementVisitor {
    private long bytes;

    @Override
    public void element(byte[] array, int from, int length) {
      bytes += ELEMENT_BYTES + (long) length;
    }

    @Override
    public void score(double score) {
      bytes += Double.BYTES;
    }

    @Override
    public void stringChunk(byte[] array, int from, int length) {
      bytes += length;
    }
  }
}
