package io.flotilla.node.rollback;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The handshakes of node 2, after copies of nodes 1 and 2 have run together. */
final class CopiedHistoryTest {
  private static final int ELSEWHERE = 100;

  private final Path root;
  private long nowNanos;
  private final RefusedCopies copies = new RefusedCopies(() -> nowNanos);

  private record Run(NodeId id, DirectoryHistory history) {
    boolean admits(Run peer) {
      return history.verify(peer.id, peer.history.lastSeen(id), peer.history.recentRuns()) == null;
    }
  }

  CopiedHistoryTest(@TempDir Path root) {
    this.root = root;
  }

  @BeforeEach
  void runAndCopy() throws IOException {
    exchange(original(1), original(2), original(3));
    for (int node = 1; node <= 2; node++) {
      Files.copy(
          root.resolve("original" + node).resolve(HistoryFile.NAME),
          Files.createDirectory(root.resolve("copy" + node)).resolve(HistoryFile.NAME));
    }
  }

  @Test
  void copyOfANodeThatHasRunSinceIsRefused() throws IOException {
    Run leftover = witness(1, 0, 0);
    exchange(original(1), original(2));
    Run node = original(2);

    assertThat(node.admits(leftover)).isFalse();
    assertThat(node.admits(original(3))).isTrue();
    assertThat(copies.recent()).containsExactly(id(1).hex());
    nowNanos += RefusedCopies.LIFETIME.toNanos() + 1;
    assertThat(copies.recent()).isEmpty();
  }

  @Test
  void copyThatHasNotSeenThisNodeDoesNotReplaceItsOriginal() throws IOException {
    Run leftover = witness(1, ELSEWHERE, ELSEWHERE);
    Run node = original(3);
    assertThat(node.admits(leftover)).isFalse();
    assertThat(node.admits(original(1))).isTrue();
    nowNanos += MovedPeers.HEAD_START.toNanos();
    assertThat(node.admits(leftover)).isFalse();
    assertThat(copies.recent()).containsExactly(id(1).hex());
  }

  @Test
  void movedNodeIsAdmittedAfterTheHeadStart() throws IOException {
    Run node = original(3);
    nowNanos += MovedPeers.HEAD_START.toNanos();
    assertThat(node.admits(start("original", 1, ELSEWHERE))).isTrue();
  }

  @Test
  void nodeRolledBackToBeingTheOnlyMemberIsRejected() throws IOException {
    Run witness = witness(4, ELSEWHERE, ELSEWHERE);
    Run node =
        new Run(
            id(2),
            new DirectoryHistory(
                root.resolve("original2"), "cluster", 2, List::of, copies, reason -> {}));
    assertThat(node.admits(witness)).isFalse();
    assertThat(node.history.isRejected()).isTrue();
  }

  @Test
  void onlyTheWitnessesOriginalEndsASuspension() throws IOException {
    Run leftover = witness(1, ELSEWHERE, ELSEWHERE);
    Run node = original(2);
    assertThat(node.admits(leftover)).isFalse();
    node.history.save();
    assertThat(Objects.requireNonNull(HistoryFile.read(root.resolve("original2"))).getRejection())
        .as("stops an earlier version")
        .isNotEmpty();

    node = original(2);
    assertThat(node.admits(original(3))).as("a quorum that may have missed writes").isFalse();
    assertThat(node.admits(original(1))).isTrue();
    assertThat(node.admits(leftover)).isFalse();
    assertThat(node.admits(original(3))).isTrue();
  }

  @Test
  void nodeAddedToTheCopyIsRefutedByAllMembers() throws IOException {
    Run node = original(2);
    assertThat(node.admits(witness(4, ELSEWHERE, ELSEWHERE))).isFalse();
    assertThat(node.admits(original(1))).isFalse();
    assertThat(node.admits(original(3))).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"0, 0, 0", "100, 0, 0", "0, 100, 0", "100, 100, 200"})
  void rollbackIsRejectedDespiteMovesAndAnAgreeingQuorum(
      int witnessMove, int laterMove, int restoredMove) throws IOException {
    Run node = start("original", 2, restoredMove);
    assertThat(node.admits(original(3))).isTrue();
    assertThat(node.admits(witness(1, witnessMove, laterMove))).isFalse();
    assertThat(node.history.isRejected()).isTrue();
  }

  @Test
  void witnessOfAnEarlierVersionIsFinal() throws IOException {
    Run witness = witness(1, ELSEWHERE, ELSEWHERE);
    Run node = original(2);
    assertThat(node.admits(witness)).isFalse();
    assertThat(node.history.verify(id(1), witness.history.lastSeen(id(2)), List.of())).isNotNull();
    assertThat(node.admits(original(1))).isFalse();
    assertThat(node.history.isRejected()).isTrue();
  }

  /** Returns a node of the copy that has seen node 2's copy. */
  private Run witness(int node, int ownMove, int moveOfNode2) throws IOException {
    Run witness = start("copy", node, ownMove);
    exchange(witness, start("copy", 2, moveOfNode2));
    return witness;
  }

  private Run original(int node) throws IOException {
    return start("original", node, 0);
  }

  private Run start(String cluster, int node, int move) throws IOException {
    List<Node> others =
        Stream.of(1, 2, 3)
            .filter(other -> other != node)
            .map(other -> Node.newBuilder().setId(id(other).hex()).build())
            .toList();
    return new Run(
        id(node),
        new DirectoryHistory(
            Files.createDirectories(root.resolve(cluster + node)),
            "cluster",
            node + move,
            () -> others,
            copies,
            reason -> {}));
  }

  private static void exchange(Run... runs) throws IOException {
    for (Run sender : runs) {
      sender.history.advance(Map.of());
      for (Run receiver : runs) {
        receiver.history.observe(sender.id, sender.history.save());
        receiver.history.save();
      }
    }
  }

  private static NodeId id(int node) {
    return new NodeId(Integer.toString(node).repeat(40));
  }
}
