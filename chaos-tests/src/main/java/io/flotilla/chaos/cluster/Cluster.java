package io.flotilla.chaos.cluster;

import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.GroupStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.ReplaceNodeProgress;
import io.flotilla.proto.admin.ReplaceNodeRequest;
import io.flotilla.proto.admin.ReplaceNodeState;
import io.flotilla.proto.admin.SetConfigRequest;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.StatusRequest;
import io.flotilla.proto.nodes.NodeLinkGrpc.NodeLinkBlockingStub;
import io.flotilla.testing.launch.LaunchedCluster;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.awaitility.Awaitility;

/**
 * A cluster of node processes or containers that a chaos run starts, injects faults into, and
 * heals. The nemesis sees every exit code and knows which exits it caused.
 *
 * <p>Nodes are numbered from 0; node i is named n(i+1). Leaders are keyed by shard number, or by
 * {@link #METADATA} for the metadata group.
 */
public interface Cluster extends AutoCloseable {
  /** Key of the metadata group in {@link #leaders}. */
  int METADATA = -1;

  /** Exit code after SIGKILL, as reported by shells, Java and container engines. */
  int KILLED = 128 + 9;

  /** Exit code of a process that SIGTERM terminated without a graceful shutdown. */
  int TERMINATED = 128 + 15;

  /** Time allowed for a cluster to become healthy on a busy host. */
  Duration HEALTH_TIMEOUT = Duration.ofMinutes(4);

  /** Timeout of one attempt to replace a node. */
  Duration REPLACE_TIMEOUT = Duration.ofSeconds(30);

  /** Timeout of an admin call. */
  Duration CALL_TIMEOUT = Duration.ofSeconds(10);

  static String nameOf(int node) {
    return LaunchedCluster.nameOf(node);
  }

  /** The inverse of {@link #nameOf}. */
  static int numberOf(String name) {
    return Integer.parseInt(name.substring(1)) - 1;
  }

  /** Whether an exit code is that of SIGKILL. */
  static boolean isKilled(int exitCode) {
    return exitCode == KILLED;
  }

  int nodes();

  /** Returns the nodes' client addresses. */
  List<InetSocketAddress> clients();

  /** Returns the addresses of the nodes' plain ports. Requires plain ports. */
  default List<InetSocketAddress> plainClients() {
    throw new UnsupportedOperationException("this cluster has no plain ports");
  }

  /** Returns the host directory with all files of a node. */
  Path home(int node);

  /**
   * Returns the parent of a node's data directory, which is a mount point if small disks are
   * enabled.
   */
  default Path disk(int node) {
    return home(node).resolve("disk");
  }

  /** Returns a node's data directory as a host path. */
  default Path dataOf(int node) {
    return disk(node).resolve("data");
  }

  /** Returns a node's log output. */
  String log(int node);

  /** Returns the network between the nodes, which can be partitioned. */
  NodeNetwork network();

  /** Starts a stopped node. */
  void start(int node);

  /** Whether the node is running. */
  boolean isRunning(int node);

  /** Returns the node's exit code, if it has exited. */
  Optional<Integer> exitCode(int node);

  /** Sends SIGKILL and waits until the node has exited. */
  void kill(int node);

  /**
   * Sends SIGTERM without waiting.
   *
   * @return a supplier that waits for the current process to exit, even if the node has been
   *     restarted since, and returns its exit code if still known
   */
  Supplier<Optional<Integer>> terminate(int node);

  /** Pauses a node. */
  void pause(int node);

  /** Resumes a node; does nothing if it is not paused. */
  void resume(int node);

  /** Fills a node's disk. Requires small disks. */
  default void fillDisk(int node) {
    SmallDisks.fill(disk(node));
  }

  /** Undoes {@link #fillDisk}; does nothing if the disk was not filled. */
  default void freeDisk(int node) {
    SmallDisks.free(disk(node));
  }

  /** Sets a node's clock ahead of the host's by this offset. Requires settable clocks. */
  default void setClock(int node, Duration ahead) {
    throw new UnsupportedOperationException(
        "this cluster does not support setting clocks: " + ahead);
  }

  /** Blocks a node's log writes, simulating a stalled disk. */
  default void stallDisk(int node) {
    throw new UnsupportedOperationException("this cluster does not support stalling disks");
  }

  /** Unblocks a node's log writes; does nothing if they are not blocked. */
  default void unstallDisk(int node) {}

  /**
   * Changes the node-to-node addresses of stopped nodes. Client addresses stay the same.
   *
   * @param swap whether the nodes swap addresses, so that each old address belongs to another node;
   *     a single node always gets a new address
   */
  default void changeAddresses(List<Integer> nodes, boolean swap) {
    throw new UnsupportedOperationException(
        "this cluster does not support changing node addresses");
  }

  /** Deletes all data of a stopped node, simulating disk loss. */
  default void wipe(int node) {
    if (!Files.exists(dataOf(node))) {
      return; // It was killed before it created any data.
    }
    try (Stream<Path> files = Files.walk(dataOf(node))) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new AssertionError("cannot delete the data of " + nameOf(node), e);
    }
  }

  /**
   * Replaces a node with the empty node running at its address, as an operator would. Calls any
   * node that responds, and retries until the replacement completes.
   *
   * @return the last error if it did not complete in time
   */
  default Optional<String> replace(int node, Duration timeout) {
    return replace(ReplaceNodeRequest.newBuilder().setOldNode(nameOf(node)).build(), timeout);
  }

  /** Runs any replacement request with the same retries. */
  default Optional<String> replace(ReplaceNodeRequest request, Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    String last = "";
    while (System.nanoTime() < deadline) {
      Optional<ReplaceNodeProgress> progress =
          tryCall(
              REPLACE_TIMEOUT,
              a -> {
                ReplaceNodeProgress now = ReplaceNodeProgress.getDefaultInstance();
                for (Iterator<ReplaceNodeProgress> all = a.replaceNode(request); all.hasNext(); ) {
                  now = all.next();
                }
                return now;
              });
      if (progress.isPresent()) {
        last = progress.get().getState() + " " + progress.get().getMessage();
        if (progress.get().getState() == ReplaceNodeState.REPLACE_NODE_STATE_DONE) {
          return Optional.empty();
        }
      } else {
        last = "no node responded; " + lastFailure();
      }
      LockSupport.parkNanos(Duration.ofMillis(500).toNanos());
    }
    return Optional.of(last);
  }

  /** Undoes any fault that may still stall a node. */
  void clearFaults(int node);

  /** Calls the nodes in order until one responds; empty if none does. */
  <T> Optional<T> tryCall(Duration timeout, Function<AdminBlockingStub, T> call);

  /** Calls only these nodes, in order, until one responds; empty if none does. */
  <T> Optional<T> tryCall(
      List<Integer> among, Duration timeout, Function<AdminBlockingStub, T> call);

  /** Calls a node's node-to-node service; empty if the call fails. */
  <T> Optional<T> tryNodeCall(int node, Duration timeout, Function<NodeLinkBlockingStub, T> call);

  /** Stops all nodes and releases all resources. */
  @Override
  void close();

  /** Returns the status of the last failed {@link #tryCall} attempt. */
  String lastFailure();

  /** Changes a cluster setting, and retries until a node confirms that. */
  default void setConfig(String name, String value) {
    SetConfigRequest request = SetConfigRequest.newBuilder().setName(name).setValue(value).build();
    Awaitility.await(name + " is " + value)
        .atMost(HEALTH_TIMEOUT)
        .until(() -> tryCall(CALL_TIMEOUT, admin -> admin.setConfig(request)).isPresent());
  }

  /** Returns the cluster status, if any node responds. */
  default Optional<ClusterStatus> tryStatus() {
    return tryCall(CALL_TIMEOUT, a -> a.status(StatusRequest.getDefaultInstance()));
  }

  /** Returns the leader of each shard, by shard number, and of the metadata group. */
  default Map<Integer, Integer> leaders() {
    return leadersOf(tryStatus().orElse(ClusterStatus.getDefaultInstance()));
  }

  /** Returns the {@link #leaders} in a status. */
  static Map<Integer, Integer> leadersOf(ClusterStatus status) {
    Map<Integer, Integer> leaders = new ConcurrentHashMap<>();
    leaderOf(status.getMetadata()).ifPresent(n -> leaders.put(METADATA, n));
    for (ShardStatus shard : status.getShardsList()) {
      leaderOf(shard.getGroup()).ifPresent(n -> leaders.put(shard.getNumber(), n));
    }
    return leaders;
  }

  private static Optional<Integer> leaderOf(GroupStatus group) {
    String name = group.getLeaderName();
    return name.isEmpty() ? Optional.empty() : Optional.of(numberOf(name));
  }

  /** Waits until all nodes are reachable and all shards are healthy. */
  default ClusterStatus awaitHealthy() {
    return Awaitility.await("the cluster is healthy")
        .atMost(HEALTH_TIMEOUT)
        .pollInterval(Duration.ofMillis(300))
        .until(this::tryStatus, s -> s.filter(this::isHealthy).isPresent())
        .orElseThrow();
  }

  /** Whether all nodes are reachable and all shards are healthy. */
  default boolean isHealthy(ClusterStatus status) {
    // No fault resets a shard's clock, which follows a jump of the majority only slowly.
    boolean hasOnlyWrongClocks =
        status.getRemediesCount() > 0
            && status.getRemediesList().stream()
                .allMatch(remedy -> remedy.getCommand().equals("flotilla reset-clocks"));
    return (status.getHealth() == Health.HEALTH_OK || hasOnlyWrongClocks)
        && status.getNodesCount() == nodes()
        && status.getNodesList().stream().allMatch(NodeStatus::getReachable);
  }
}
