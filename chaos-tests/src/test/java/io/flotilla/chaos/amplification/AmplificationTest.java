package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.amplification.Case;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that no valid request crashes a node with a small heap or keeps it from restarting.
 *
 * <p>For the soak tests, {@code -Damplification.only=REGEX} selects cases by name, {@code
 * -Damplification.parts} splits them, {@code -Damplification.first} skips the parts before that
 * number, and {@code -Damplification.seconds} caps each part. {@code -Damplification.heap} sets the
 * heap in MiB.
 */
@Tag("cluster")
final class AmplificationTest {
  private static final int HEAP_MEBIBYTES = Integer.getInteger("amplification.heap", 256);
  private static final int SAMPLE_CASES = 25;
  private static final Duration SAMPLE_TIME_CAP = Duration.ofSeconds(12);
  private static final int NUMBERED_DATABASE = 2;

  /** One quick case each of MOVE, COPY with DB, SWAPDB and a SORT pattern. */
  private static final Pattern PLAIN_SAMPLE =
      Pattern.compile("MOVE @string|COPY @hll|SWAPDB .@huge_keys|@string BY nosort GET \\S+$");

  /**
   * In a transaction, it uses up the reply budget with arrays that G1 rounds up to twice the size.
   */
  private static final String LARGE_REPLIES = "XINFO STREAM @huge_stream";

  private static final int ENTRY_BYTES = 1_000_000;

  /**
   * Hundreds of trials run until they reach the limit on work, so the table runs with a low one. It
   * still suffices to fill the heap many times. The slowest trials then run with the default.
   */
  private static final long TABLE_MAX_STEPS = 20_000_000;

  private static final int REPEATED_TRIALS = 2;

  /** The table is split so that each part ends within the timeout of one test. */
  private static final int PARTS = Integer.getInteger("amplification.parts", 12);

  private static final Duration PART_TIME_CAP =
      Duration.ofSeconds(Long.getLong("amplification.seconds", 360));
  private static final Pattern ONLY = Pattern.compile(System.getProperty("amplification.only", ""));

  @TempDir private Path directory = Path.of("");

  @Test
  void knownAmplifiersAndSampledCasesCrashNoNode() throws IOException {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES)) {
      CaseRunner runner = new CaseRunner(cluster, cluster);
      assertThat(runner.commandsWithoutCase()).as("commands without a line in Forms").isEmpty();

      sendKnownAmplifiers(cluster, cluster);
      List<String> gaps =
          runner.run(runner.cases(TestSeed.get()).subList(0, SAMPLE_CASES), SAMPLE_TIME_CAP);

      cluster.assertAgreesAndRestarts();
      assertThat(gaps).isEmpty();
    }
  }

  @Test
  void searchAmplifiersCrashNoNode() {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES)) {
      send(cluster, cluster, new SearchCases(CaseRunner.SCALE).amplifiers());
      cluster.assertAgreesAndRestarts();
    }
  }

  @Test
  void formsOfNumberedDatabasesAtAllPlainPortsCrashNoNode() throws IOException {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES)) {
      CaseRunner runner = new CaseRunner(cluster, cluster.plain(NUMBERED_DATABASE));
      List<Case> sample =
          runner.plainCases().stream()
              .filter(each -> PLAIN_SAMPLE.matcher(each.name()).find())
              .toList();
      assertThat(sample).hasSize(4);

      cluster.maxSteps(TABLE_MAX_STEPS);
      assertThat(runner.run(sample, SAMPLE_TIME_CAP)).isEmpty();
      List<Case> largeReplies =
          runner.cases(0).stream().filter(each -> each.name().equals(LARGE_REPLIES)).toList();
      assertThat(largeReplies).hasSize(1);
      assertThat(runner.run(largeReplies, SAMPLE_TIME_CAP)).isEmpty();
      cluster.assertAgrees();
    }
  }

  @Test
  @Tag("soak")
  void knownAmplifiersAtAllPlainPortsCrashNoNode() {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES)) {
      sendKnownAmplifiers(cluster, cluster.plain(NUMBERED_DATABASE));
      cluster.assertAgreesAndRestarts();
    }
  }

  @Test
  void requestsAcrossShardsFromAllNodesCrashNoNode() {
    try (SmallHeapCluster cluster =
        SmallHeapCluster.start(directory, HEAP_MEBIBYTES, AcrossShards.SHARDS)) {
      AcrossShards entrance = AcrossShards.of(cluster);
      send(cluster, entrance, KnownAmplifiers.acrossShards());

      entrance.load(List.of(AcrossShards.WRITE_TO_ALL)); // FLUSHALL waits for any remaining lock.
      cluster.assertAgrees();
    }
  }

  @Test
  @Tag("soak")
  void knownAmplifiersAcrossShardsCrashNoNode() {
    try (SmallHeapCluster cluster =
        SmallHeapCluster.start(directory, HEAP_MEBIBYTES, AcrossShards.SHARDS)) {
      sendKnownAmplifiers(cluster, AcrossShards.of(cluster));
      cluster.assertAgreesAndRestarts();
    }
  }

  private static void sendKnownAmplifiers(SmallHeapCluster cluster, Entrance entrance) {
    send(cluster, entrance, KnownAmplifiers.all());
    assertAllReadersAreServed(cluster, entrance, 700);
  }

  private static void send(
      SmallHeapCluster cluster, Entrance entrance, List<KnownAmplifiers.Recipe> recipes) {
    for (KnownAmplifiers.Recipe recipe : recipes) {
      entrance.load(recipe.data());
      Outcome outcome = cluster.step(recipe.name(), () -> entrance.send(recipe.requests()));
      System.out.println(recipe.name() + ": " + outcome);
    }
  }

  static IntStream parts() {
    return IntStream.range(Integer.getInteger("amplification.first", 0), PARTS);
  }

  @ParameterizedTest
  @MethodSource("parts")
  @Tag("soak")
  void noCommandCrashesNode(int part) throws IOException {
    runPart(part, 1, cluster -> cluster);
  }

  @ParameterizedTest
  @MethodSource("parts")
  @Tag("soak")
  void noCommandAtAllPlainPortsCrashesNode(int part) throws IOException {
    runPart(part, 1, cluster -> cluster.plain(NUMBERED_DATABASE));
  }

  @ParameterizedTest
  @MethodSource("parts")
  @Tag("soak")
  void noCommandAcrossShardsCrashesNode(int part) throws IOException {
    runPart(part, AcrossShards.SHARDS, AcrossShards::of);
  }

  private void runPart(int part, int shards, Function<SmallHeapCluster, Entrance> entrance)
      throws IOException {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, HEAP_MEBIBYTES, shards)) {
      CaseRunner runner = new CaseRunner(cluster, entrance.apply(cluster));
      List<Case> cases =
          runner.cases(TestSeed.get()).stream()
              .filter(each -> Math.floorMod(runner.commandOf(each).hashCode(), PARTS) == part)
              .filter(each -> ONLY.matcher(each.name()).find())
              .toList();

      long defaultSteps = cluster.maxSteps(TABLE_MAX_STEPS);
      List<String> gaps = runner.run(cases, PART_TIME_CAP);
      cluster.maxSteps(defaultSteps);
      runner.repeatSlowest(REPEATED_TRIALS, "with the default limit");

      cluster.assertAgreesAndRestarts();
      assertThat(gaps).isEmpty();
    }
  }

  @Test
  @Tag("soak")
  void tenThousandBlockedReadersReceiveLargeEntry() {
    try (SmallHeapCluster cluster = SmallHeapCluster.start(directory, 512)) {
      assertAllReadersAreServed(cluster, cluster, 10_000);
      cluster.assertAgreesAndRestarts();
    }
  }

  private static void assertAllReadersAreServed(
      SmallHeapCluster cluster, Entrance entrance, int readers) {
    entrance.load(List.of());
    List<String> read = List.of("XREAD", "BLOCK", "0", "STREAMS", "{a}stream", "$");
    List<String> add = List.of("XADD", "{a}stream", "*", "f", "v".repeat(ENTRY_BYTES));
    cluster.step(
        readers + " blocked readers",
        () -> {
          try (BlockedClients blocked = new BlockedClients(entrance)) {
            blocked.block(nCopies(readers, read));
            assertThat(entrance.send(List.of(add)).error()).isNull();
            List<Outcome> replies = blocked.awaitReplies();
            assertThat(replies.stream().distinct())
                .as("the replies of the readers")
                .allMatch(each -> each.error() == null && each.bulkBytes() >= ENTRY_BYTES);
            return replies;
          }
        });
  }
}
