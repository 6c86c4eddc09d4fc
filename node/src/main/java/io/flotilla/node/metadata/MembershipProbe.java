package io.flotilla.node.metadata;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import io.flotilla.proto.nodes.MissingMember;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * Probes other nodes to learn whether this node has been replaced and what their addresses are,
 * mainly while it has no contact with the metadata group.
 *
 * <p><b>Replacement.</b> A node that replicates the metadata group reads there that its id is
 * retired. A node that was down or partitioned during its replacement is no longer a member and
 * receives nothing: it would wait for a leader forever and serve its stale data to any client that
 * reads it. One "retired" response is enough, because retirement is committed and irreversible;
 * "not known" means nothing, because the responder may be lagging. Nodes abandoned after a quorum
 * loss may return together and elect each other, so the probe also runs at startup and periodically
 * while there is a leader.
 *
 * <p><b>Addresses.</b> If all nodes moved at once, none is reachable at its old address. Each
 * greeting response carries the responder's current address. The configured member list is
 * therefore probed too, as the last resort when all persisted addresses are stale.
 *
 * <p><b>Missing members.</b> A member without a link is probed several times a second. It may have
 * abandoned this node in a recovery, or an empty node at its address may be about to form a second
 * cluster ({@link FormationGuard}).
 *
 * <p>One thread calls {@link #tick}; responses arrive on any thread.
 */
public final class MembershipProbe {
  /** Probe interval without a leader: a few small calls, made only while something is wrong. */
  private static final Duration PERIOD = Duration.ofSeconds(5);

  /** Probe interval while a leader is known. */
  private static final Duration PERIOD_WITH_LEADER = Duration.ofMinutes(1);

  private static final Duration GREETING_TIMEOUT = Duration.ofSeconds(2);

  private final Node self;
  private final MetadataRpc rpc;
  private final Consumer<Greeting> onResponse;
  private final Set<Endpoint> inFlight = ConcurrentHashMap.newKeySet();
  private boolean probed;
  private long probedNanos;

  /**
   * Creates a probe.
   *
   * @param onResponse receives every response
   */
  public MembershipProbe(Node self, MetadataRpc rpc, Consumer<Greeting> onResponse) {
    this.self = self;
    this.rpc = rpc;
    this.onResponse = onResponse;
  }

  /**
   * Probes the other nodes if the interval has elapsed.
   *
   * @param leaderless whether no metadata leader is known
   * @param endpoints the admin endpoints where other nodes may be
   */
  public void tick(boolean leaderless, Supplier<Set<Endpoint>> endpoints, long nowNanos) {
    Duration period = leaderless ? PERIOD : PERIOD_WITH_LEADER;
    if (probed && nowNanos - probedNanos < period.toNanos()) {
      return;
    }
    probed = true;
    probedNanos = nowNanos;
    CompletableFuture<Void> unused = probe(endpoints.get());
  }

  /**
   * Probes all these endpoints now. Completes when every call has returned or failed; never fails
   * itself.
   */
  public CompletableFuture<Void> probe(Set<Endpoint> endpoints) {
    GreetRequest request =
        GreetRequest.newBuilder().setNodeId(self.getId()).setName(self.getName()).build();
    Set<Endpoint> others = new LinkedHashSet<>(endpoints);
    others.remove(new Endpoint(self.getAdmin().getHost(), self.getAdmin().getPort()));
    return CompletableFuture.allOf(
        others.stream()
            .map(admin ->
                rpc.greet(admin, request, GREETING_TIMEOUT)
                    .thenAccept(onResponse)
                    .exceptionally(e -> null))
            .toArray(CompletableFuture[]::new));
  }

  /** Probes the members to which this node has no link, with at most one call in flight to each. */
  public void probeMissing(Membership own, boolean hasLeader, List<Node> members) {
    for (Node member : members) {
      Endpoint admin = ClusterViewBuilder.endpoint(member.getAdmin());
      if (!inFlight.add(admin)) {
        continue;
      }
      GreetRequest request =
          GreetRequest.newBuilder()
              .setNodeId(self.getId())
              .setName(self.getName())
              .setMissing(
                  MissingMember.newBuilder()
                      .setClusterId(own.getClusterId())
                      .setCallerJoinedMillis(own.getJoinedMillis())
                      .setNodeId(member.getId())
                      .setName(member.getName())
                      .setAdmin(admin.toString())
                      .setCallerAdmin(ClusterViewBuilder.endpoint(self.getAdmin()).toString())
                      .setHasLeader(hasLeader))
              .build();
      var unused =
          rpc.greet(admin, request, GREETING_TIMEOUT)
              .thenAccept(onResponse)
              .whenComplete((done, failure) -> inFlight.remove(admin));
    }
  }
}
