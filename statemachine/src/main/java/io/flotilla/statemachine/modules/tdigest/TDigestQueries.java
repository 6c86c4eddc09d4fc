package io.flotilla.statemachine.modules.tdigest;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.check;
import static io.flotilla.statemachine.modules.tdigest.TDigestCommands.error;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.modules.sketch.InfoReply;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The TDIGEST commands that read a digest. */
final class TDigestQueries {
  private static final Reply.Error BAD_QUANTILE = error("error parsing quantile");
  private static final Reply.Error QUANTILE_RANGE = error("quantile should be in [0,1]");
  private static final Reply.Error BAD_CDF = error("error parsing cdf");
  private static final Reply.Error BAD_VALUE = error("error parsing value");
  private static final Reply.Error BAD_RANK = error("error parsing rank");
  private static final Reply.Error NEGATIVE_RANK = error("rank needs to be non negative");
  private static final Reply.Error BAD_LOW_CUT = error("error parsing low_cut_percentile");
  private static final Reply.Error BAD_HIGH_CUT = error("error parsing high_cut_percentile");
  private static final Reply.Error CUT_RANGE =
      error("low_cut_percentile and high_cut_percentile should be in [0,1]");
  private static final Reply.Error CUT_ORDER =
      error("low_cut_percentile should be lower than high_cut_percentile");

  private static final Reply NAN = new Reply.Double(Double.NaN);

  /** The rank of any value in an empty digest. */
  private static final Reply NO_RANK = Reply.integer(-2);

  /** The size of Redis's structure, which TDIGEST.INFO includes. */
  private static final int REPORTED_DIGEST_BYTES = 80;

  /** The steps for one estimate, a binary search. */
  private static final int ESTIMATE_STEPS = 16;

  private TDigestQueries() {}

  static List<CommandSpec> specs() {
    String estimates = "O((C+N)*log(C)) for a compression of C and N estimates";
    return List.of(
        read("TDIGEST.MIN key", TDigestQueries::min)
            .summary("Returns the smallest observation of a t-digest.")
            .complexity("O(1)")
            .flags(FAST),
        read("TDIGEST.MAX key", TDigestQueries::max)
            .summary("Returns the largest observation of a t-digest.")
            .complexity("O(1)")
            .flags(FAST),
        read("TDIGEST.QUANTILE key quantile [quantile ...]", TDigestQueries::quantile)
            .summary("Estimates the values below which these fractions of the observations lie.")
            .complexity(estimates),
        read("TDIGEST.CDF key value [value ...]", TDigestQueries::cdf)
            .summary("Estimates the fraction of the observations that lie below each value.")
            .complexity(estimates),
        read(
                "TDIGEST.RANK key value [value ...]",
                (context, arguments) -> rank(context, arguments, false))
            .summary("Estimates the number of observations below each value.")
            .complexity(estimates),
        read(
                "TDIGEST.REVRANK key value [value ...]",
                (context, arguments) -> rank(context, arguments, true))
            .summary("Estimates the number of observations above each value.")
            .complexity(estimates),
        read(
                "TDIGEST.BYRANK key rank [rank ...]",
                (context, arguments) -> byRank(context, arguments, false))
            .summary("Estimates the observations with these ranks, counted from the smallest.")
            .complexity(estimates),
        read(
                "TDIGEST.BYREVRANK key rank [rank ...]",
                (context, arguments) -> byRank(context, arguments, true))
            .summary("Estimates the observations with these ranks, counted from the largest.")
            .complexity(estimates),
        read(
                "TDIGEST.TRIMMED_MEAN key low_cut_quantile high_cut_quantile",
                TDigestQueries::trimmedMean)
            .summary("Estimates the mean of the observations between two quantiles.")
            .complexity("O(C*log(C)) for a compression of C"),
        read("TDIGEST.INFO key", TDigestQueries::info)
            .summary("Returns the parameters and size of a t-digest.")
            .complexity("O(1)")
            .flags(FAST));
  }

  private static TDigest digest(ReadContext context, Arguments arguments) {
    return SketchCommands.existing(
        context.read(arguments.at(1), TDigest.TYPE), TDigestCommands.MISSING);
  }

  /** Returns the estimates of a digest, or null if it is empty. */
  private static @Nullable Distribution distribution(ReadContext context, Arguments arguments) {
    TDigest digest = digest(context, arguments);
    context.meter().work((long) arguments.count() * ESTIMATE_STEPS);
    TDigestCommands.reserveCompression(context.meter(), digest.usedSlots());
    return digest.observations() == 0
        ? null
        : new Distribution(digest.centroids(), digest.min, digest.max);
  }

  /** An array with a reply for the index of each argument after the key. */
  private static Reply each(Arguments arguments, IntFunction<Reply> reply) {
    return Reply.array(IntStream.range(2, arguments.count()).mapToObj(reply).toList());
  }

  private static Reply min(ReadContext context, Arguments arguments) {
    TDigest digest = digest(context, arguments);
    return digest.observations() == 0 ? NAN : new Reply.Double(digest.min);
  }

  private static Reply max(ReadContext context, Arguments arguments) {
    TDigest digest = digest(context, arguments);
    return digest.observations() == 0 ? NAN : new Reply.Double(digest.max);
  }

  private static Reply quantile(ReadContext context, Arguments arguments) {
    Distribution distribution = distribution(context, arguments);
    return each(
        arguments,
        i -> {
          double fraction = arguments.floating(i, BAD_QUANTILE);
          check(fraction >= 0 && fraction <= 1, QUANTILE_RANGE);
          return distribution == null ? NAN : new Reply.Double(distribution.quantile(fraction));
        });
  }

  private static Reply cdf(ReadContext context, Arguments arguments) {
    Distribution distribution = distribution(context, arguments);
    return each(
        arguments,
        i -> {
          double value = arguments.floating(i, BAD_CDF);
          return distribution == null ? NAN : new Reply.Double(distribution.cdf(value));
        });
  }

  private static Reply rank(ReadContext context, Arguments arguments, boolean reverse) {
    Distribution distribution = distribution(context, arguments);
    return each(
        arguments,
        i -> {
          double value = arguments.floating(i, BAD_VALUE);
          return distribution == null
              ? NO_RANK
              : Reply.integer(reverse ? distribution.reverseRank(value) : distribution.rank(value));
        });
  }

  private static Reply byRank(ReadContext context, Arguments arguments, boolean reverse) {
    Distribution distribution = distribution(context, arguments);
    return each(
        arguments,
        i -> {
          long rank = arguments.integer(i, BAD_RANK);
          check(rank >= 0, NEGATIVE_RANK);
          return distribution == null
              ? NAN
              : new Reply.Double(
                  reverse ? distribution.byReverseRank(rank) : distribution.byRank(rank));
        });
  }

  private static Reply trimmedMean(ReadContext context, Arguments arguments) {
    Distribution distribution = distribution(context, arguments);
    double low = arguments.floating(2, BAD_LOW_CUT);
    double high = arguments.floating(3, BAD_HIGH_CUT);
    check(low >= 0 && low <= 1 && high >= 0 && high <= 1, CUT_RANGE);
    check(low < high, CUT_ORDER);
    return distribution == null ? NAN : new Reply.Double(distribution.trimmedMean(low, high));
  }

  private static Reply info(ReadContext context, Arguments arguments) {
    TDigest digest = digest(context, arguments);
    return new InfoReply()
        .add("Compression", digest.compression)
        .add("Capacity", digest.slots())
        .add("Merged nodes", digest.merged)
        .add("Unmerged nodes", digest.unmerged)
        .add("Merged weight", digest.mergedWeight)
        .add("Unmerged weight", digest.unmerged)
        .add("Observations", digest.observations())
        .add("Total compressions", digest.compressions)
        .add("Memory usage", digest.tableBytes() + REPORTED_DIGEST_BYTES)
        .build();
  }
}
