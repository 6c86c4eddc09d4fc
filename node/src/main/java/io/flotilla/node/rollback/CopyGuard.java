package io.flotilla.node.rollback;

import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.peer.CallingNode;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Identifies this node in its calls to admin ports, and refuses calls from other clusters and from
 * copies of this one. A copy has the admin token, and its metadata names the original's addresses.
 * Thread-safe.
 */
public final class CopyGuard {
  private final DataDirectory directory;
  private final RefusedCopies copies = new RefusedCopies(System::nanoTime);
  private volatile @Nullable DirectoryHistory history;

  public CopyGuard(DataDirectory directory) {
    this.directory = directory;
  }

  /** Reads the history by which calls are checked. Call once, when the node is a member. */
  public DirectoryHistory openHistory(int addressHash, Consumer<String> onRejected)
      throws IOException {
    DirectoryHistory opened =
        new DirectoryHistory(
            directory.path(),
            membership().getClusterId(),
            addressHash,
            this::otherMembers,
            copies,
            onRejected);
    history = opened;
    return opened;
  }

  private Membership membership() {
    return Objects.requireNonNullElse(directory.membership(), Membership.getDefaultInstance());
  }

  private List<Node> otherMembers() {
    return membership().getKnownNodesList().stream()
        .filter(node -> !node.getId().equals(directory.nodeId().hex()))
        .toList();
  }

  /** Returns the header of this node's calls. */
  public CallingNode self() {
    DirectoryHistory own = history;
    return CallingNode.newBuilder()
        .setClusterId(membership().getClusterId())
        .setNodeId(directory.nodeId().hex())
        .addAllRuns(own == null ? List.of() : own.recentRuns())
        .build();
  }

  /** Returns why a call is refused, if it is. */
  public Optional<String> refusal(CallingNode caller) {
    String cluster = membership().getClusterId();
    if (cluster.isEmpty() || caller.getClusterId().isEmpty()) {
      return Optional.empty();
    }
    if (!cluster.equals(caller.getClusterId())) {
      return Optional.of("this node already belongs to cluster " + cluster);
    }
    DirectoryHistory own = history;
    if (own == null || caller.getRunsCount() == 0) {
      return Optional.empty();
    }
    NodeId node = new NodeId(caller.getNodeId());
    boolean isCopy =
        node.equals(directory.nodeId())
            ? !caller.getRunsList().getLast().equals(own.recentRuns().getLast())
            : own.isCopy(node, caller.getRunsList());
    return isCopy ? Optional.of(copies.refuse(node)) : Optional.empty();
  }

  /** See {@link RefusedCopies#recent}. */
  public List<String> refusedCopies() {
    return copies.recent();
  }

  /** Returns why this node is suspended, if it is. */
  public Optional<String> suspension() {
    DirectoryHistory own = history;
    return own != null && own.isSuspended()
        ? Optional.of("is suspended: " + DirectoryHistory.SUSPENSION)
        : Optional.empty();
  }
}
