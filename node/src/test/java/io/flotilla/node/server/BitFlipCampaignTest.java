package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.BitFlips;
import io.flotilla.node.raft.Firewall;
import io.flotilla.node.raft.GroupStatus;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.JournalHeaders;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.session.RespClient;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Flips single bits in every kind of file of a running, a stopped and a crashed node. No flip may
 * cause a wrong reply or affect another node. {@code -Dtests.flips} sets their number.
 */
@Tag("cluster")
final class BitFlipCampaignTest extends DamageFixture {
  private static final int FLIPS = Integer.getInteger("tests.flips", 6);

  private static final String JOURNAL = "raft/journal";

  /** Files whose content is never read, or only for a message. They count as one kind. */
  private static final Pattern ADVISORY_FILES =
      Pattern.compile("applying/.*|audit/.*|.*\\.(lock|md5)|.*probe");

  private static final String ADVISORY = "locks and other advisory files";

  /** Files that are about to be renamed or deleted, or were set aside. */
  private static final Pattern TRANSIENT =
      Pattern.compile(".*(/removed/|/spent/|tmp|\\.new|\\.damaged).*");

  private enum NodeState {
    RUNNING,
    STOPPED,
    CRASHED
  }

  private enum Outcome {
    /** The node replaced the file from its own state. */
    REPAIRED,
    /** The node quarantined the replica, and rebuilt it from the others. */
    REBUILT,
    /** The node did not start. */
    REFUSED,
    HARMLESS
  }

  /** One flip, with the file's damaged content up to its last byte that is not zero. */
  private record Flip(String kind, Path file, long bit, ByteBuffer content) {
    boolean remains() throws IOException {
      try (InputStream in = Files.newInputStream(file)) {
        return ByteBuffer.wrap(in.readNBytes(content.remaining())).equals(content);
      } catch (NoSuchFileException e) {
        return false;
      }
    }
  }

  private final Random random = new Random(TestSeed.get());
  private final Map<String, List<Outcome>> outcomes = new TreeMap<>();

  @Test
  void noFlipCausesWrongReplyOrHarmsAnotherNode() throws Exception {
    try (RespClient client = new RespClient(nodes.port("n1", "plain"))) {
      client.expect("ACL SETUSER reader on nopass +get", "OK"); // Creates the file of users.
    }
    for (int i = 0; i < FLIPS; i++) {
      NodeState state =
          i % 2 == 1 ? NodeState.RUNNING : i % 4 == 0 ? NodeState.CRASHED : NodeState.STOPPED;
      flipAndRecover(pick(nodes.names()), state);
    }
    outcomes.forEach(
        (kind, all) -> System.out.printf("bit flips: %-60s %s%n", kind, count(all.stream())));
    System.out.printf(
        "bit flips: %d with seed %d: %s%n",
        FLIPS, TestSeed.get(), count(outcomes.values().stream().flatMap(List::stream)));
  }

  private static Map<Outcome, Long> count(Stream<Outcome> all) {
    return all.collect(Collectors.groupingBy(each -> each, TreeMap::new, Collectors.counting()));
  }

  private <T> T pick(List<T> from) {
    return from.get(random.nextInt(from.size()));
  }

  private void flipAndRecover(String victim, NodeState state) throws Exception {
    List<String> others = nodes.names().stream().filter(name -> !name.equals(victim)).toList();
    List<Long> foundByOthers = others.stream().map(this::scrub).toList();
    raft(victim)
        .takeSnapshot(
            pick(
                raft(victim).groups().stream()
                    .sorted(Comparator.comparing(GroupId::uuid))
                    .toList()))
        .join();
    raft(victim).startJournal().join();
    byte[] oldJournal = Files.readAllBytes(nodes.directory(victim).resolve(JOURNAL));
    write(victim, 4);
    long foundBefore = state == NodeState.RUNNING ? raft(victim).scrubber().found() : 0;
    switch (state) {
      case RUNNING -> {}
      case STOPPED -> nodes.stop(victim);
      case CRASHED -> crash(victim, others);
    }
    Flip flip =
        await()
            .ignoreExceptionsMatching(BitFlipCampaignTest::isVanishedFile)
            .until(() -> flip(victim, state, oldJournal), Objects::nonNull);
    System.out.printf("flipped bit %d of %s (%s)%n", flip.bit, flip.file, state);
    write(others.getFirst(), 2);

    Outcome outcome;
    if (state != NodeState.RUNNING && !starts(victim, flip)) {
      BitFlips.flip(flip.file, flip.bit);
      start(victim);
      outcome = Outcome.REFUSED;
    } else if (state != NodeState.RUNNING && raft(victim).quarantine().added() > 0) {
      if (!flip.kind.equals(JOURNAL)) {
        assertThat(flip.kind).startsWith("raft/groups/");
        assertThat(raft(victim).quarantine().added()).isOne();
      }
      outcome = Outcome.REBUILT;
    } else if (flip.kind.equals(ADVISORY) || flip.kind.equals(JOURNAL)) {
      outcome = scrub(victim) > foundBefore ? Outcome.REPAIRED : Outcome.HARMLESS;
    } else {
      await("the repair of " + flip.file)
          .until(() -> {
            scrub(victim);
            return !flip.remains();
          });
      outcome = Outcome.REPAIRED;
    }

    assertIntact(victim);
    assertThat(nodes.halted()).isNull();
    assertThat(others.stream().map(this::scrub))
        .as("damage on other nodes")
        .isEqualTo(foundByOthers);
    outcomes.computeIfAbsent(state + " " + flip.kind, key -> new ArrayList<>()).add(outcome);
  }

  /** Runs a pass, and returns how many damaged files the node has found since it started. */
  private long scrub(String node) {
    raft(node).scrubber().scrub().join();
    return raft(node).scrubber().found();
  }

  private boolean starts(String node, Flip flip) throws InterruptedException {
    try {
      start(node);
      return true;
    } catch (IllegalStateException e) {
      assertThat(e).cause().isInstanceOf(StartupException.class).hasMessageContaining(flip.kind);
      assertThat(flip.kind)
          .as("a file that keeps a node from starting")
          .isIn("node.identity", "users");
      return false;
    }
  }

  /**
   * Flips a bit in the kind of file that has had the fewest flips, the journal first. Skips zeros,
   * which are mostly padding, and the journal's old batches.
   */
  private Flip flip(String node, NodeState state, byte[] oldJournal) throws IOException {
    Path root = nodes.directory(node);
    Map<String, List<Path>> byKind = new TreeMap<>();
    for (Path file : walk(root)) {
      String name = root.relativize(file).toString();
      if (Files.isRegularFile(file) && Files.size(file) > 0 && !TRANSIENT.matcher(name).matches()) {
        String kind =
            ADVISORY_FILES.matcher(name).matches()
                ? ADVISORY
                : name.replaceAll("[-0-9a-f]{36}|(?<=[._-])\\d+", "*");
        byKind.computeIfAbsent(kind, key -> new ArrayList<>()).add(file);
      }
    }
    List<String> kinds = new ArrayList<>(byKind.keySet());
    Collections.shuffle(kinds, random);
    String kind =
        outcomes.isEmpty()
            ? JOURNAL
            : Collections.min(
                kinds,
                Comparator.comparingInt(
                    k -> outcomes.getOrDefault(state + " " + k, List.of()).size()));
    Path file = pick(Objects.requireNonNull(byKind.get(kind)));
    byte[] bytes = Files.readAllBytes(file);
    int[] used =
        IntStream.range(0, bytes.length)
            .filter(at ->
                at == 0
                    || (bytes[at] != 0 && !(kind.equals(JOURNAL) && bytes[at] == oldJournal[at])))
            .toArray();
    int offset = used[random.nextInt(used.length)];
    int shift = random.nextInt(Byte.SIZE);
    bytes[offset] ^= (byte) (1 << shift);
    long bit = (long) offset * Byte.SIZE + shift;
    BitFlips.flip(file, bit);
    return new Flip(kind, file, bit, ByteBuffer.wrap(bytes, 0, used[used.length - 1] + 1));
  }

  /**
   * Leaves the Raft files as a kill would, with entries in the journal. The node is isolated first,
   * so that it acknowledges nothing between the copy and its shutdown. The copy waits for the
   * journal's header, because a flip in a later batch would pass for a torn write.
   */
  private void crash(String victim, List<String> others) throws IOException {
    await().ignoreException(AdminException.class).until(() -> nodes.node(victim).drain(false) >= 0);
    write(others.getFirst(), 8);
    Path raft = nodes.directory(victim).resolve("raft");
    Path image = nodes.directory("image");
    try (Firewall firewall = new Firewall()) {
      firewall.isolate(id(victim), others.stream().map(this::id).toList());
      await()
          .ignoreExceptionsMatching(BitFlipCampaignTest::isVanishedFile)
          .until(() -> {
            List<Object> before = progress(victim, raft);
            DurableFiles.removeTree(image);
            for (Path file : walk(raft)) {
              Files.copy(file, image.resolve(raft.relativize(file)));
            }
            return before.equals(progress(victim, raft))
                && JournalHeaders.coversAllBatches(image.resolve("journal"));
          });
      nodes.stop(victim);
    }
    DurableFiles.removeTree(raft);
    Files.move(image, raft);
  }

  /** A value that changes with every write, and equals no other while an entry is unflushed. */
  private List<Object> progress(String node, Path raft) throws IOException {
    List<Object> progress = new ArrayList<>();
    for (GroupId group : raft(node).groups()) {
      GroupStatus status = Objects.requireNonNull(raft(node).status(group));
      progress.add(status.flushed() >= status.logLast() ? status.logLast() : new Object());
    }
    for (Path file : walk(raft)) {
      progress.add(Files.getLastModifiedTime(file));
    }
    return progress;
  }

  private static List<Path> walk(Path root) throws IOException {
    try (Stream<Path> all = Files.walk(root)) {
      return all.sorted().toList();
    }
  }

  private static boolean isVanishedFile(Throwable e) {
    return e instanceof NoSuchFileException || e.getCause() instanceof NoSuchFileException;
  }
}
