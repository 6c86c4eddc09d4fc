package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamTrimmer;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Trimming options of XADD and XTRIM, plus XADD's other options.
 *
 * @param strategy the trimming strategy
 * @param length for {@link Strategy#MAXLEN}, the number of entries to keep
 * @param minId for {@link Strategy#MINID}, the first ID to keep
 * @param approximate whether only whole blocks may be removed ({@code ~})
 * @param limit the maximum entries to remove with {@code ~}; 0 for no limit
 * @param policy the policy for entries that groups refer to
 * @param message the identity from XADD's IDMP or IDMPAUTO, if any
 * @param createsStream whether XADD may create the stream
 * @param id XADD's ID argument; null for {@code *}
 * @param idIndex the argument index of the ID
 */
record TrimOptions(
    Strategy strategy,
    long length,
    StreamId minId,
    boolean approximate,
    long limit,
    ReferencePolicy policy,
    @Nullable IdempotentMessage message,
    boolean createsStream,
    StreamIds.@Nullable Pattern id,
    int idIndex) {
  private static final Reply.Error TWO_STRATEGIES =
      new Reply.Error(
          "ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  private static final Reply.Error MAXLEN_NEGATIVE =
      new Reply.Error("ERR The MAXLEN argument must be >= 0.");
  private static final Reply.Error LIMIT_NEGATIVE =
      new Reply.Error("ERR The LIMIT argument must be >= 0.");
  private static final Reply.Error LIMIT_ALONE =
      new Reply.Error(
          "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
  private static final Reply.Error LIMIT_EXACT =
      new Reply.Error("ERR syntax error, LIMIT cannot be used without the special ~ option");
  private static final Reply.Error TWO_IDENTITIES =
      new Reply.Error("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
  private static final Reply.Error IDENTITY_WITH_ID =
      new Reply.Error("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
  private static final Reply.Error NO_STRATEGY =
      new Reply.Error("ERR syntax error, XTRIM must be called with a trimming strategy");

  /** Blocks that {@code ~} removes when no LIMIT is given: about 100 µs of work. */
  private static final int DEFAULT_LIMIT_BLOCKS = 100;

  /** The default limit when the number of entries per block is unlimited. */
  private static final long LIMIT_WITHOUT_BLOCKS = 10_000;

  private static final long MAX_DEFAULT_LIMIT = 1_000_000;

  /** The trimming strategy. */
  enum Strategy {
    NONE,
    MAXLEN,
    MINID
  }

  /** Parses the arguments of XADD ({@code isXadd}) or XTRIM. */
  static TrimOptions of(ReadContext context, Arguments arguments, boolean isXadd) {
    Strategy strategy = Strategy.NONE;
    long length = 0;
    StreamId minId = StreamId.MIN;
    boolean approximate = false;
    boolean limited = false;
    long limit = 0;
    boolean isRedis8 = context.featureLevel() >= FeatureLevel.REDIS_8;
    ReferencePolicy policy = null;
    IdempotentMessage message = null;
    boolean createsStream = true;
    StreamIds.Pattern id = null;
    int index = 2;
    for (; index < arguments.count(); index++) {
      boolean more = index + 1 < arguments.count();
      if (isXadd && arguments.is(index, "*")) {
        break;
      }
      ReferencePolicy named =
          isRedis8 && policy == null ? ReferencePolicy.at(arguments, index) : null;
      if (named != null) {
        policy = named;
      } else if (more && (arguments.is(index, "MAXLEN") || arguments.is(index, "MINID"))) {
        if (strategy != Strategy.NONE) {
          throw new CommandException(TWO_STRATEGIES);
        }
        strategy = arguments.is(index, "MAXLEN") ? Strategy.MAXLEN : Strategy.MINID;
        boolean hasSign = index + 2 < arguments.count();
        approximate = hasSign && arguments.is(index + 1, "~");
        index += approximate || (hasSign && arguments.is(index + 1, "=")) ? 2 : 1;
        if (strategy == Strategy.MINID) {
          minId = StreamIds.at(arguments, index);
        } else {
          length = notNegative(arguments, index, MAXLEN_NEGATIVE);
        }
      } else if (more && arguments.is(index, "LIMIT")) {
        limit = notNegative(arguments, ++index, LIMIT_NEGATIVE);
        limited = true;
      } else if (isXadd && arguments.is(index, "NOMKSTREAM")) {
        createsStream = false;
      } else if (isXadd && isRedis8 && IdempotentMessage.isAt(arguments, index)) {
        if (message != null) {
          throw new CommandException(TWO_IDENTITIES);
        }
        message = IdempotentMessage.at(arguments, index);
        index += message.valueCount();
      } else if (isXadd) {
        id = StreamIds.patternAt(arguments, index);
        if (message != null) {
          throw new CommandException(IDENTITY_WITH_ID);
        }
        break;
      } else {
        throw arguments.syntaxError();
      }
    }
    if (limit > 0 && strategy == Strategy.NONE) {
      throw new CommandException(LIMIT_ALONE);
    }
    if (!isXadd && strategy == Strategy.NONE) {
      throw new CommandException(NO_STRATEGY);
    }
    if (limited && !approximate) {
      throw new CommandException(LIMIT_EXACT);
    }
    if (approximate && !limited) {
      limit = defaultLimit(context.limits().streamNodeMaxEntries());
    }
    return new TrimOptions(
        strategy,
        length,
        minId,
        approximate,
        limit,
        policy == null ? ReferencePolicy.KEEPREF : policy,
        message,
        createsStream,
        id,
        index);
  }

  private static long notNegative(Arguments arguments, int index, Reply.Error error) {
    long value = arguments.integer(index, RedisErrors.NOT_AN_INTEGER);
    if (value < 0) {
      throw new CommandException(error);
    }
    return value;
  }

  private static long defaultLimit(int nodeMaxEntries) {
    return nodeMaxEntries <= 0
        ? LIMIT_WITHOUT_BLOCKS
        : Math.min((long) DEFAULT_LIMIT_BLOCKS * nodeMaxEntries, MAX_DEFAULT_LIMIT);
  }

  /** Trims the stream. Returns the number of entries removed. */
  long apply(StreamValue stream, Meter meter, int featureLevel) {
    if (policy != ReferencePolicy.KEEPREF) {
      return applyByEntry(stream, meter);
    }
    long trimmed =
        switch (strategy) {
          case NONE -> 0;
          case MAXLEN -> stream.trimToLength(length, approximate, limit);
          case MINID ->
              stream.trimBefore(minId, approximate, limit, featureLevel >= FeatureLevel.REDIS_8);
        };
    meter.worked(trimmed == 0 ? 0 : StreamCosts.LOOKUP_STEPS + trimmed);
    return trimmed;
  }

  /** As in Redis, {@code ~} only enables the limit here: the trim may end within a block. */
  private long applyByEntry(StreamValue stream, Meter meter) {
    boolean isNeeded =
        switch (strategy) {
          case NONE -> false;
          case MAXLEN -> stream.size() > length;
          case MINID -> minId.isAfter(stream.firstEntryId());
        };
    if (!isNeeded) {
      return 0;
    }
    StreamId end = strategy == Strategy.MINID ? minId : null;
    return new StreamTrimmer(stream, length, end, new GroupReferences(stream, policy, meter))
        .run(limit);
  }
}
