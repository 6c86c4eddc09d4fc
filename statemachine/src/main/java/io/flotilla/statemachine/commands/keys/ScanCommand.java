package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.command.ScanOptions;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * SCAN: iterates over keys in pages, by slot and then by hash within each slot.
 *
 * <p>A key that exists for the whole iteration is returned exactly once, unless the client reuses
 * an old cursor. See {@link ScanCursor} for why a failover does not affect this.
 *
 * <p><b>Use by the node.</b> A shard's SCAN covers all slots that the shard owns. A node that leads
 * several shards, or a shard with noncontiguous slots, must preserve slot order. It takes the
 * contiguous slot range of one shard that contains the cursor (or the next range) and queries that
 * shard with {@link #within}. If the reply's cursor is {@code 0} and another range follows, it
 * substitutes {@link ScanCursor#of} that range's first slot.
 */
public final class ScanCommand {
  /** The default COUNT. */
  private static final long DEFAULT_COUNT = 10;

  /**
   * Keys that a call examines if COUNT asks for them. Beyond these, a page ends with a cursor
   * before it could exceed the command's limits, and at once below feature level 4.
   */
  private static final long GUARANTEED_COUNT = 10_000;

  /** A large page uses this fraction of the limits, since a script must also convert and use it. */
  private static final int LIMITS_FRACTION = 4;

  /** About a million keys, which also fit in the largest Lua heap. */
  private static final long MAX_PAGE_BYTES = 96 << 20;

  private static final int HASHED_BYTES_PER_STEP = 8;

  private static final String SYNTAX = "SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]";

  static List<CommandSpec> specs() {
    return List.of(spec(ScanCommand::scan));
  }

  private static CommandSpec spec(ReadFunction function) {
    return read(SYNTAX, function)
        .covers(Coverage.DATABASE, ReplyMerge.CURSOR)
        .summary("Returns a page of keys and the cursor for the next page.")
        .since("2.8.0")
        .complexity("O(1) per call, O(N) for a full iteration over N keys")
        .tips("nondeterministic_output", "request_policy:special", "response_policy:special");
  }

  private ScanCommand() {}

  /**
   * Returns a SCAN limited to slots {@code first} to {@code last}, inclusive. It finishes at the
   * end of that range.
   */
  public static Command within(int first, int last) {
    return spec((context, arguments) -> scan(context, arguments, first, last)).command();
  }

  private static Reply scan(ReadContext context, Arguments arguments) {
    return scan(context, arguments, 0, HashSlot.COUNT - 1);
  }

  /** The COUNT of a call with valid options. */
  public static long count(ReadContext context, Arguments arguments) {
    return options(context, arguments).count;
  }

  /** The same without a context. */
  public static long countOf(byte[][] argv) {
    Arguments arguments = new Arguments(argv);
    long count = DEFAULT_COUNT;
    for (int i = 2; i < argv.length; i += 2) {
      count = arguments.is(i, "COUNT") ? arguments.integer(i + 1) : count;
    }
    return count;
  }

  /** A copy of a call with another COUNT. */
  public static byte[][] withCount(byte[][] argv, long count) {
    byte[][] result = Arrays.copyOf(argv, argv.length + 2);
    result[argv.length] = Ascii.bytes("COUNT"); // The last COUNT applies.
    result[argv.length + 1] = Ascii.bytes(Long.toString(count));
    return result;
  }

  /** The parsed options of one call. */
  private record Query(long count, @Nullable Glob pattern, @Nullable String type) {
    boolean matches(byte[] key, DataType<?> keyType, Meter meter) {
      return (type == null || type.equalsIgnoreCase(keyType.toString()))
          && (pattern == null || pattern.matches(key, meter::work));
    }
  }

  /** Runs the SCAN that {@link #within} returns. */
  public static Reply scan(ReadContext context, Arguments arguments, int first, int last) {
    ScanCursor cursor =
        ScanCursor.ofNumber(ScanOptions.cursor(context.featureLevel(), arguments, 1));
    Query query = options(context, arguments);
    Keyspace keyspace = context.keyspace();
    Page page = new Page(keyspace, query, context.meter());
    ScanCursor from = cursor.slot() < first ? ScanCursor.of(first) : cursor;
    int slot = from.slot();
    while (page.next == null && slot <= last && slot < HashSlot.COUNT) {
      page.visit(slot, slot == from.slot() ? from.fromHash() : 0);
      slot = keyspace.nextSlotWithKeys(slot + 1);
      if (page.next == null && page.isFull()) {
        page.next = ScanCursor.of(slot); // the slot ended with the page
      }
    }
    ScanCursor next = page.next == null || page.next.slot() > last ? ScanCursor.END : page.next;
    return ScanOptions.reply(next.number(), page.keys.list());
  }

  private static Query options(ReadContext context, Arguments arguments) {
    long count = DEFAULT_COUNT;
    Glob pattern = null;
    String type = null;
    for (int i = 2; i < arguments.count(); i += 2) {
      if (ScanOptions.isNoValues(context, arguments, i) || i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      } else if (arguments.is(i, "COUNT")) {
        count = arguments.integer(i + 1);
        if (count < 1) {
          throw new CommandException(RedisErrors.SYNTAX);
        }
      } else if (arguments.is(i, "MATCH")) {
        Glob given = new Glob(arguments.at(i + 1));
        pattern = given.isEverything() ? null : given;
      } else if (arguments.is(i, "TYPE")) {
        type = Ascii.text(arguments.at(i + 1));
      } else {
        throw arguments.syntaxError();
      }
    }
    boolean isCapped = context.featureLevel() < FeatureLevel.REDIS_8_SCANS;
    return new Query(isCapped ? Math.min(count, GUARANTEED_COUNT) : count, pattern, type);
  }

  /** Collects the keys of one reply and, once full, the cursor of the next page. */
  private static final class Page {
    private final Keyspace keyspace;
    private final Query query;
    private final Meter meter;
    private final ReplyElements keys;
    private final long minStepsLeft;
    private long bytesLeft;
    private long examined;
    private @Nullable ScanCursor afterLast;
    private @Nullable ScanCursor next;

    Page(Keyspace keyspace, Query query, Meter meter) {
      this.meter = meter;
      this.keys = new ReplyElements(meter);
      this.keyspace = keyspace;
      this.query = query;
      this.minStepsLeft = meter.stepsLeft() - meter.stepsLeft() / LIMITS_FRACTION;
      this.bytesLeft =
          Math.min(
              MAX_PAGE_BYTES,
              Math.min(meter.replyBytesLeft(), meter.destination().originBytesLeft())
                  / LIMITS_FRACTION);
    }

    boolean isFull() {
      return examined >= query.count
          || (examined >= GUARANTEED_COUNT
              && (bytesLeft <= 0 || meter.stepsLeft() <= minStepsLeft));
    }

    /** Examines keys of a slot until the page is full and a new hash prefix starts. */
    void visit(int slot, long fromHash) {
      afterLast = null;
      long skippedBefore = keyspace.expiredSkipped();
      keyspace.visitSlot(
          slot,
          fromHash,
          (key, type, expiresAtMillis) -> {
            meter.work(2L * Meter.ELEMENT_STEPS + key.length / HASHED_BYTES_PER_STEP);
            ScanCursor after = ScanCursor.after(slot, keyspace.hashOf(key));
            if (isFull() && afterLast != null && !after.equals(afterLast)) {
              next = afterLast;
              return false;
            }
            afterLast = after;
            examined++;
            if (query.matches(key, type, meter)) {
              keys.add(key);
              bytesLeft -= ReplySize.ELEMENT_BYTES + key.length;
            }
            return true;
          });
      meter.worked(2 * (keyspace.expiredSkipped() - skippedBefore));
    }
  }
}
