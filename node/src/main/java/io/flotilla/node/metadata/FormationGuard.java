package io.flotilla.node.metadata;

import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.MissingMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a node that lost its directory from running a second cluster beside the one it belonged to.
 *
 * <p>The initial members cannot rule that out among themselves, because their settings do not name
 * the nodes that were added later. Those nodes greet the address of each member that they miss
 * ({@link MembershipProbe}). Such a greeting prevents the formation, or stops the node if it
 * arrives afterward. Thread-safe.
 */
public final class FormationGuard {
  private static final Logger log = LoggerFactory.getLogger(FormationGuard.class);

  /** The interval between greetings to a missing member. */
  public static final Duration PROBE_PERIOD = Duration.ofMillis(200);

  /** How long a sole initial member waits for such a greeting; it delays only the first start. */
  static final Duration LISTEN_TIME = PROBE_PERIOD.multipliedBy(5);

  /** How long a greeting prevents {@code flotilla init}; longer than a restart of the caller. */
  private static final Duration INIT_DELAY = Duration.ofSeconds(30);

  /** An empty file. Without it, every restart would serve clients until the next greeting. */
  private static final String MARKER = "node.second-cluster";

  private final DataDirectory directory;
  private final Node self;
  private final LongSupplier nanoClock;

  /** The latest greeting that was meant for an earlier node of this name and address. */
  private @Nullable GreetRequest claim;

  private long claimNanos;
  private boolean laterClusterLogged;

  FormationGuard(DataDirectory directory, Node self, LongSupplier nanoClock) {
    this.nanoClock = nanoClock;
    this.directory = directory;
    this.self = self;
  }

  synchronized void onGreeting(GreetRequest request) {
    MissingMember missing = request.getMissing();
    if (isForPredecessor(request) && advertises(self, missing.getAdmin())) {
      claim = request;
      claimNanos = nanoClock.getAsLong();
    }
    if (!laterClusterLogged && isFromConflictingCluster(request) && !callerJoinedFirst(request)) {
      laterClusterLogged = true;
      log.error(
          "another cluster, which is not known to be older, has a member at this node's address. Clients may"
              + " reach both, so stop one of them: cluster={} caller={}",
          missing.getClusterId(),
          missing.getCallerAdmin());
    }
  }

  /** Like {@link #obstacle}, but an operator may overrule a cluster that no longer greets. */
  synchronized @Nullable String obstacleToInit(Collection<Greeting> greetings) {
    return nanoClock.getAsLong() - claimNanos < INIT_DELAY.toNanos() ? obstacle(greetings) : null;
  }

  private boolean isForPredecessor(GreetRequest request) {
    MissingMember missing = request.getMissing();
    return missing.getName().equals(self.getName()) && !missing.getNodeId().equals(self.getId());
  }

  /**
   * Returns why this node must not form a cluster, or null if it may.
   *
   * @param greetings the other initial members' responses, which show if the caller has been
   *     emptied too
   */
  synchronized @Nullable String obstacle(Collection<Greeting> greetings) {
    GreetRequest caller = claim;
    if (caller == null) {
      return null;
    }
    if (greetings.stream()
        .anyMatch(each ->
            each.getClusterId().isEmpty() && each.getNode().getName().equals(caller.getName()))) {
      claim = null;
      return null;
    }
    return "cluster "
        + caller.getMissing().getClusterId()
        + " has a member of this name at this address. "
        + replaceAdvice(caller.getMissing().getCallerAdmin())
        + ". If that cluster is obsolete, stop its nodes, wait "
        + INIT_DELAY.toSeconds()
        + " s and run \"flotilla init\"";
  }

  String replaceAdvice(String memberAdmin) {
    return "A node with an empty directory cannot rejoin as a voter: add it as a new node with"
        + " \"flotilla node replace "
        + self.getName()
        + " -e "
        + memberAdmin
        + "\"";
  }

  /** Whether this node formed its cluster in the place of an older cluster's member. */
  public boolean revealsSecondCluster(GreetRequest request) {
    return isFromConflictingCluster(request) && callerJoinedFirst(request);
  }

  /** The two clusters share no log, so only the clocks can order them. */
  private boolean callerJoinedFirst(GreetRequest request) {
    Membership own = directory.membership();
    return own != null && request.getMissing().getCallerJoinedMillis() < own.getJoinedMillis();
  }

  /**
   * Whether this node formed its cluster at the address of another cluster's member. The remains of
   * a cluster without a quorum do not stop a successor of several nodes. A caller that this node
   * knows has another cluster id only after a recovery, and then retires this node.
   */
  private boolean isFromConflictingCluster(GreetRequest request) {
    Membership own = directory.membership();
    return own != null
        && formedAt(own, request.getMissing().getAdmin())
        && isForPredecessor(request)
        && !own.getClusterId().equals(request.getMissing().getClusterId())
        && own.getKnownNodesList().stream()
            .noneMatch(node -> node.getId().equals(request.getNodeId()))
        && (request.getMissing().getHasLeader() || own.getKnownNodesCount() == 1);
  }

  /**
   * The name is not enough: unrelated clusters share names, and reuse each other's IP addresses.
   */
  private boolean formedAt(Membership own, String admin) {
    return own.getPlan().getCluster().getNodesList().stream()
        .filter(node -> node.getId().equals(self.getId()))
        .anyMatch(node -> advertises(node, admin));
  }

  private static boolean advertises(Node node, String admin) {
    return ClusterViewBuilder.endpoint(node.getAdmin()).toString().equals(admin);
  }

  /** Makes later starts fail, until an operator deletes the marker. */
  public synchronized void markSecondCluster() throws IOException {
    IdentityFile.writeAtomically(marker(), marker().resolveSibling(MARKER + ".new"), new byte[0]);
  }

  public boolean isSecondCluster() {
    return Files.exists(marker());
  }

  public String secondClusterMessage() {
    return "this node formed a second cluster at the address of an older cluster's member:"
        + " check which one has your data. To keep the other cluster, move this node's"
        + " data directory aside, start it without cluster.members, and run \"flotilla node replace "
        + self.getName()
        + "\" against another node. To keep this one, stop the other's nodes and delete "
        + marker();
  }

  private Path marker() {
    return directory.path().resolve(MARKER);
  }
}
