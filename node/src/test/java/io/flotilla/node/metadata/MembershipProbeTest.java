package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.identity.Membership;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import java.net.ConnectException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/**
 * A partitioned node periodically probes all other candidate endpoints. The responses are how it
 * learns that it was replaced or that other nodes have moved.
 */
final class MembershipProbeTest {
  private static final Node SELF = node("a".repeat(40), 1);
  private static final Set<Endpoint> ENDPOINTS = new LinkedHashSet<>(List.of(at(1), at(2), at(3)));

  private final List<Integer> greeted = new ArrayList<>();
  private final List<Greeting> responses = new ArrayList<>();
  private Greeting response = Greeting.newBuilder().setKnowsAsker(false).build();

  private static Node node(String id, int port) {
    return Node.newBuilder()
        .setId(id)
        .setAdmin(
            io.flotilla.proto.metadata.Endpoint.newBuilder().setHost("127.0.0.1").setPort(port))
        .build();
  }

  private static Endpoint at(int port) {
    return new Endpoint("127.0.0.1", port);
  }

  private final MembershipProbe probe =
      new MembershipProbe(
          SELF,
          new MetadataRpc() {
            @Override
            public CompletableFuture<Greeting> greet(Endpoint to, GreetRequest r, Duration t) {
              assertThat(r.getNodeId()).isEqualTo(SELF.getId());
              assertThat(r.getMissing().getCallerJoinedMillis()).isEqualTo(r.hasMissing() ? 7 : 0);
              greeted.add(to.port());
              return to.port() == 2
                  ? CompletableFuture.failedFuture(new ConnectException("it is down"))
                  : CompletableFuture.completedFuture(response);
            }

            @Override
            public CompletableFuture<AdoptResponse> adopt(Endpoint to, AdoptRequest r, Duration t) {
              throw new AssertionError("unexpected adoption");
            }

            @Override
            public CompletableFuture<MetadataVerdict> propose(
                Endpoint to, MetadataEntry entry, Duration t) {
              throw new AssertionError("unexpected proposal");
            }
          },
          responses::add);

  @Test
  void partitionedNodeProbesOthersPeriodically() {
    long now = 0;
    probe.tick(false, () -> ENDPOINTS, now);
    assertThat(greeted)
        .as("abandoned nodes that return together may have a leader")
        .containsExactly(2, 3);
    probe.tick(false, () -> ENDPOINTS, now + Duration.ofSeconds(59).toNanos());
    assertThat(greeted).as("it is in contact with the metadata group").hasSize(2);
    greeted.clear();
    responses.clear();

    now += Duration.ofSeconds(59).toNanos();
    probe.tick(true, () -> ENDPOINTS, now);
    assertThat(greeted).containsExactly(2, 3);
    assertThat(responses).as("the other one is down").containsExactly(response);
    probe.tick(true, () -> ENDPOINTS, now + Duration.ofSeconds(1).toNanos());
    assertThat(greeted).as("probes are rate limited").hasSize(2);

    response = Greeting.newBuilder().setAskerRetired(true).build();
    probe.tick(true, () -> ENDPOINTS, now + Duration.ofSeconds(6).toNanos());
    assertThat(responses).last().isEqualTo(response);
  }

  /** Abandoned nodes that elected each other have no link to the recovered node. */
  @Test
  void missingMembersAreProbedAtEveryCallEvenWithALeader() {
    Membership own = Membership.newBuilder().setJoinedMillis(7).build();
    List<Node> missing = List.of(node("b".repeat(40), 2), node("c".repeat(40), 3));
    probe.probeMissing(own, true, missing);
    response = Greeting.newBuilder().setAskerRetired(true).build();
    probe.probeMissing(own, true, missing);
    assertThat(greeted).containsExactly(2, 3, 2, 3);
    assertThat(responses).last().isEqualTo(response);
  }
}
