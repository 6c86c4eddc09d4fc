package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.ElementVisitor;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.Overrun;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The limits and prices of logged scripts below feature level 3. They must never change, because
 * such entries must replay as they first ran. {@link MeteredScript} replaces them.
 *
 * <p>Each command pays steps before it runs, by its arguments and by the values that it may walk
 * through, and what it stores is counted. Replies are paid for where they become Lua values.
 */
final class CommandPrices implements ScriptAccount {
  private static final long MAX_STEPS = 20_000_000;
  private static final long MAX_HEAP_BYTES = 64L << 20;
  private static final int CALL_STEPS = 100;

  /** What all scripts of one transaction may publish. */
  private static final long MAX_PUBLISHED_BYTES = 64 << 20;

  private static final int PUBLISHED_BYTES_A_STEP = 2;

  /** What a waiting message takes beside its bytes. */
  private static final int MESSAGE_BYTES = 64;

  /** What a call may store: twice the longest string. */
  private static final long MOST_STORED_BYTES = 2L * StringValue.MAX_LENGTH;

  /** What a stored element takes beside its bytes, about. */
  private static final int ELEMENT_BYTES = 16;

  /** For looking up, copying or storing one element. */
  private static final int ELEMENT_STEPS = 16;

  /** For one element of a sort, with its comparisons. */
  private static final int SORTED_STEPS = 48;

  /** How many elements are stepped over for a step by commands that mostly end early. */
  private static final int SKIPPED_A_STEP = 4;

  /** How many bytes of a string are hashed or combined for a step. */
  private static final int BYTES_A_STEP = 16;

  /** How a command's work grows with the values of its keys. */
  private enum Work {
    /** Not at all, but for what it answers or removes. */
    NONE,
    /** It may step over all elements. */
    SEARCH,
    /** It handles as many elements as its COUNT says. */
    SCAN,
    /** It handles each element, or each byte of a string. */
    WHOLE,
    /** It looks up each element of the smallest value in the others. */
    INTERSECTION,
    SORT,
    /** With the product of two lengths. */
    SQUARE
  }

  private final Execution execution;
  private final ReadContext context;
  private final Budget budget = new Budget(MAX_STEPS, MAX_HEAP_BYTES);
  private long storedBytes;

  CommandPrices(Execution execution, ReadContext context) {
    this.execution = execution;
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
  public @Nullable Reply payForMessage(long bytes) {
    budget.steps(bytes / PUBLISHED_BYTES_A_STEP);
    return execution.publishes(bytes + MESSAGE_BYTES) > MAX_PUBLISHED_BYTES
        ? new Reply.Error("ERR The scripts of one transaction may publish 64 MiB in all")
        : null;
  }

  @Override
  public String error(Overrun overrun) {
    return "ERR " + overrun.words();
  }

  @Override
  public Reply paying(Command command, byte[][] argv, Supplier<Reply> run) {
    long given = 0;
    for (byte[] argument : argv) {
      given += argument.length;
    }
    budget.steps((long) ELEMENT_STEPS * argv.length + given / BYTES_A_STEP);
    budget.steps(walkingSteps(command, argv));
    if (!command.has(Flag.DENYOOM)) {
      return run.get();
    }
    store(given + (long) ELEMENT_BYTES * argv.length);
    byte[] target = filledKey(command, argv);
    if (target == null) {
      return run.get();
    }
    long before = context.inspect(target) instanceof StringValue text ? text.length() : 0;
    Reply reply = run.get();
    Value made = context.inspect(target);
    long grown = made == null ? 0 : Math.max(0, bytes(made) - before);
    budget.stepsForBytes(grown);
    store(grown);
    return reply;
  }

  private void store(long bytes) {
    storedBytes += bytes;
    if (storedBytes > MOST_STORED_BYTES) {
      throw new Overrun("script stored more than " + MOST_STORED_BYTES + " bytes");
    }
  }

  /**
   * The key in which the command may store more than its arguments hold, or null. The zeros of
   * SETRANGE and its kin have a bound of their own.
   */
  static byte @Nullable [] filledKey(Command command, byte[][] argv) {
    return switch (command.fullName()) {
      case "restore", "restore-asking", "pfadd", "pfmerge" -> argv[1];
      case "copy", "bitop" -> argv[2];
      case "sort", "georadius", "georadiusbymember" -> {
        int[] places = command.keyPlaces(argv);
        yield places == null || places.length < 2 ? null : argv[places[places.length - 1]];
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

  private long walkingSteps(Command command, byte[][] argv) {
    Work work = work(command);
    if (work == Work.NONE) {
      return 0;
    }

    int[] places = Objects.requireNonNullElse(command.keyPlaces(argv), new int[0]);
    int firstSource = command.fullName().endsWith("store") ? 2 : 1;
    List<Value> values =
        Arrays.stream(places)
            .filter(place -> place >= firstSource)
            .mapToObj(place -> context.inspect(argv[place]))
            .filter(Objects::nonNull)
            .toList();
    long elements =
        command.keySpecs().isEmpty()
            ? context.keyspace().size()
            : values.stream().mapToLong(Value::weight).sum();
    return switch (work) {
      case NONE -> 0;
      case SCAN -> Math.min(elements, count(argv)) * ELEMENT_STEPS;
      case SEARCH -> elements / SKIPPED_A_STEP;
      case WHOLE ->
          elements * ELEMENT_STEPS
              + values.stream().mapToLong(CommandPrices::length).sum() / BYTES_A_STEP;
      case INTERSECTION ->
          values.stream().mapToLong(Value::weight).min().orElse(0) * values.size() * ELEMENT_STEPS;
      case SORT -> elements * SORTED_STEPS;
      case SQUARE -> values.stream().mapToLong(CommandPrices::length).reduce(1, (a, b) -> a * b);
    };
  }

  /** The largest COUNT among the arguments; 0 without one, where a few elements are handled. */
  private static long count(byte[][] argv) {
    long count = 0;
    for (int i = 1; i < argv.length; i++) {
      if (Ascii.spells(argv[i - 1], "COUNT") && Integers.isStrict(argv[i])) {
        count = Math.max(count, Integers.parseStrict(argv[i]));
      }
    }
    return count;
  }

  private static long length(Value value) {
    return value instanceof StringValue text ? text.length() : 0;
  }

  /** By content, as digests see it: how a value lies in memory may differ on a restored replica. */
  private long bytes(Value value) {
    if (value instanceof StringValue text) {
      return text.length();
    }
    budget.steps(value.weight() * ELEMENT_STEPS);
    ByteCount count = new ByteCount();
    value.show(count);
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
    public void piece(byte[] array, int from, int length) {
      bytes += length;
    }
  }
}
