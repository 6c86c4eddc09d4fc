package io.flotilla.statemachine.modules.sketch;

import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.flotilla.statemachine.reply.Reply;
import io.flotilla.testing.TestSeed;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The guarantees of each probabilistic type, for random input. */
final class SketchAccuracyTest {
  private final Random random = new Random(TestSeed.get());
  private final String salt = Long.toHexString(random.nextLong());
  private final SketchShard shard = new SketchShard();

  private String items(String kind, int from, int count) {
    return tokens(count, i -> salt + kind + (from + i));
  }

  @ParameterizedTest
  @ValueSource(strings = {"10000 NONSCALING", "10000", "200", "1000 EXPANSION 1"})
  void bloomFilterHasNoFalseNegativesAndKeepsItsErrorRate(String capacity) {
    shard.run("BF.RESERVE k 0.02 " + capacity + "; BF.MADD k " + items("in", 0, 10_000));

    assertThat(shard.countTrue("BF.MEXISTS k " + items("in", 0, 10_000))).isEqualTo(10_000);
    assertThat(shard.countTrue("BF.MEXISTS k " + items("out", 0, 20_000))).isBetween(100L, 600L);
  }

  @ParameterizedTest
  @CsvSource({"10000000 NONSCALING, 0.0105", "10000000, 0.0053", "100000, 0.0105"})
  @Tag("soak")
  void bloomFilterKeepsItsErrorRateAtTenMillionItems(String capacity, double maxRate) {
    int batch = 10_000;
    shard.run("BF.RESERVE k 0.01 " + capacity);
    for (int from = 0; from < 10_000_000; from += batch) {
      shard.run("BF.MADD k " + items("in", from, batch));
    }
    long positives = 0;
    for (int from = 0; from < 1_000_000; from += batch) {
      positives += shard.countTrue("BF.MEXISTS k " + items("out", from, batch));
      assertThat(shard.countTrue("BF.MEXISTS k " + items("in", 10 * from, batch))).isEqualTo(batch);
    }

    double rate = (double) positives / 1e6;
    System.out.println("BF.RESERVE k 0.01 " + capacity + ": false-positive rate " + rate);
    assertThat(rate).isLessThan(maxRate);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"512", "16 EXPANSION 2", "256 BUCKETSIZE 1 EXPANSION 4", "500 BUCKETSIZE 7"})
  void cuckooFilterHasNoFalseNegativesAfterDeletionsAndCompactions(String options) {
    shard.run("CF.RESERVE k " + options);
    List<String> present = new ArrayList<>();
    for (int round = 0; round < 8; round++) {
      String added = tokens(300, i -> salt + random.nextInt(20_000));
      assertThat(shard.countTrue("CF.INSERT k ITEMS " + added)).isEqualTo(300);
      present.addAll(List.of(added.split(" ", -1)));
      for (int i = random.nextInt(250); i > 0; i--) {
        String deleted = present.remove(random.nextInt(present.size()));
        assertThat(shard.run("CF.DEL k " + deleted)).isEqualTo(new Reply.Bool(true));
      }
      shard.run(random.nextBoolean() ? "CF.COMPACT k" : "CF.INFO k");

      assertThat(shard.countTrue("CF.MEXISTS k " + String.join(" ", present)))
          .isEqualTo(present.size());
    }
  }

  @Test
  void cuckooFilterFillsUpByEvictingAndLosesNothingWhenFull() {
    shard.run("CF.RESERVE k 4096 BUCKETSIZE 4 MAXITERATIONS 200 EXPANSION 0");

    List<? extends Reply> replies = shard.elements("CF.INSERT k ITEMS " + items("in", 0, 4500));

    List<String> inserted =
        IntStream.range(0, replies.size())
            .filter(i -> replies.get(i).equals(new Reply.Bool(true)))
            .mapToObj(i -> salt + "in" + i)
            .toList();
    assertThat(replies.subList(0, 3500)).allMatch(new Reply.Bool(true)::equals);
    assertThat(inserted).hasSizeBetween(3900, 4096);
    assertThat(shard.countTrue("CF.MEXISTS k " + String.join(" ", inserted)))
        .isEqualTo(inserted.size());
    // An item is compared with 8 of the 255 fingerprints.
    assertThat(shard.countTrue("CF.MEXISTS k " + items("out", 0, 10_000))).isBetween(200L, 420L);
  }

  @Test
  void countMinSketchNeverUnderestimatesAndRarelyExceedsItsError() {
    long[] counts = random.longs(3000, 1, 100).toArray();
    shard.run("CMS.INITBYPROB k 0.002 0.01");
    shard.run("CMS.INCRBY k " + tokens(counts.length, i -> salt + "in" + i + " " + counts[i]));

    long[] estimates = shard.integers("CMS.QUERY k " + items("in", 0, counts.length));

    long[] errors =
        IntStream.range(0, counts.length).mapToLong(i -> estimates[i] - counts[i]).toArray();
    long bound = Arrays.stream(counts).sum() / 500;
    assertThat(Arrays.stream(errors).min().orElseThrow()).isNotNegative();
    assertThat(Arrays.stream(errors).filter(error -> error > bound).count()).isLessThan(30);
  }

  @Test
  void topKfindsFrequentItemsAmongRareOnes() {
    shard.run("TOPK.RESERVE k 10 300 5 0.9");
    int[] counts = new int[10];
    String stream =
        tokens(
            20_000,
            i -> {
              int frequent = random.nextInt(4 * counts.length);
              if (frequent >= counts.length) {
                return salt + "rare" + i;
              }
              counts[frequent]++;
              return salt + "top" + frequent;
            });

    shard.run("TOPK.ADD k " + stream);

    assertThat(shard.countTrue("TOPK.QUERY k " + items("top", 0, 10))).isEqualTo(10);
    long[] estimates = shard.integers("TOPK.COUNT k " + items("top", 0, 10));
    for (int i = 0; i < counts.length; i++) {
      assertThat(estimates[i]).isBetween(counts[i] * 9L / 10, (long) counts[i]);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 8})
  void digestEstimatesQuantilesMostPreciselyAtTheTails(int parts) {
    int count = 16_000;
    double[] values = random.doubles(count).map(u -> -Math.log(u)).toArray();
    for (int part = 0; part < parts; part++) {
      int first = part * count / parts;
      shard.run(
          "TDIGEST.CREATE {k}part; TDIGEST.ADD {k}part "
              + tokens(count / parts, i -> "" + values[first + i]));
      shard.run("TDIGEST.MERGE k 1 {k}part; DEL {k}part");
    }
    Arrays.sort(values);

    for (double quantile : new double[] {0.001, 0.01, 0.1, 0.5, 0.9, 0.99, 0.999}) {
      double tolerance = 0.0003 + 0.15 * quantile * (1 - quantile);
      double estimate = shard.doubles("TDIGEST.QUANTILE k " + quantile)[0];
      double below = (double) Arrays.stream(values).filter(value -> value < estimate).count();
      assertThat(below / count).isCloseTo(quantile, within(tolerance));
      assertThat(shard.doubles("TDIGEST.CDF k " + values[(int) (quantile * count)])[0])
          .isCloseTo(quantile, within(tolerance));
    }
    assertThat(shard.doubles("TDIGEST.QUANTILE k " + tokens(1001, i -> "" + i / 1000.0)))
        .isSorted()
        .startsWith(values[0])
        .endsWith(values[count - 1]);
    assertThat(shard.doubles("TDIGEST.CDF k " + tokens(1000, i -> "" + i / 50.0))).isSorted();
    assertThat(((Reply.Double) shard.run("TDIGEST.TRIMMED_MEAN k 0 1")).value())
        .isCloseTo(Arrays.stream(values).average().orElseThrow(), within(1e-9));
  }

  @Test
  void smallestDigestTakesExtremeValuesAndWeightsUntilItsCountOverflows() {
    shard.run("TDIGEST.CREATE k COMPRESSION 1");
    Reply merged = Reply.OK;
    int merges = 0;
    for (; merged.equals(Reply.OK); merges++) {
      shard.run(
          "TDIGEST.ADD k " + tokens(40, i -> "" + random.nextDouble(-1, 1) * Double.MAX_VALUE));
      double[] quantiles = shard.doubles("TDIGEST.QUANTILE k " + tokens(11, i -> "" + i / 10.0));
      assertThat(quantiles)
          .isSorted()
          .matches(all -> Arrays.stream(all).allMatch(Double::isFinite));
      merged = shard.shard.run("TDIGEST.MERGE k 1 k");
    }

    assertThat(merges).isEqualTo(46);
    assertThat(merged).isEqualTo(Reply.error("ERR T-Digest: overflow detected"));
  }
}
