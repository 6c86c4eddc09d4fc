package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.metadata.ClusterView.Endpoint;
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
 * A node that is cut off asks all who may answer, itself not among them, and not all the time: what
 * it hears is how it learns that it was replaced, or that others have moved.
 */
final class InquiryTest {
  private static final Node SELF = node("a".repeat(40), 1);
  private static final Set<Endpoint> PLACES = new LinkedHashSet<>(List.of(at(1), at(2), at(3)));

  private final List<Integer> greeted = new ArrayList<>();
  private final List<Greeting> heard = new ArrayList<>();
  private Greeting answer = Greeting.newBuilder().setKnowsAsker(false).build();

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

  private final Inquiry inquiry =
      new Inquiry(
          SELF,
          new NodeLinks() {
            @Override
            public CompletableFuture<Greeting> greet(Endpoint to, GreetRequest r, Duration t) {
              assertThat(r.getNodeId()).isEqualTo(SELF.getId());
              greeted.add(to.port());
              return to.port() == 2
                  ? CompletableFuture.failedFuture(new ConnectException("it is down"))
                  : CompletableFuture.completedFuture(answer);
            }

            @Override
            public CompletableFuture<AdoptResponse> adopt(Endpoint to, AdoptRequest r, Duration t) {
              throw new AssertionError("nobody is adopted");
            }

            @Override
            public CompletableFuture<MetadataVerdict> propose(
                Endpoint to, MetadataEntry entry, Duration t) {
              throw new AssertionError("nothing is proposed");
            }
          },
          heard::add);

  @Test
  void whoIsCutOffAsksAllOthersNowAndThen() {
    long now = 0;
    inquiry.tick(false, () -> PLACES, now);
    assertThat(greeted).as("who comes back with others may have a leader").containsExactly(2, 3);
    inquiry.tick(false, () -> PLACES, now + Duration.ofSeconds(59).toNanos());
    assertThat(greeted).as("it hears from the metadata group").hasSize(2);
    greeted.clear();
    heard.clear();

    now += Duration.ofSeconds(59).toNanos();
    inquiry.tick(true, () -> PLACES, now);
    assertThat(greeted).containsExactly(2, 3);
    assertThat(heard).as("the other one is down").containsExactly(answer);
    inquiry.tick(true, () -> PLACES, now + Duration.ofSeconds(1).toNanos());
    assertThat(greeted).as("not all the time").hasSize(2);

    answer = Greeting.newBuilder().setAskerRetired(true).build();
    inquiry.tick(true, () -> PLACES, now + Duration.ofSeconds(6).toNanos());
    assertThat(heard).last().isEqualTo(answer);
  }
}
