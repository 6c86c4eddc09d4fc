package io.flotilla.node.metadata;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * What a node asks of others while it hears nothing from the metadata group: whether it has been
 * replaced, and where they are.
 *
 * <p><b>Replaced.</b> A node that follows the metadata group reads there that its id is retired.
 * One that was down or cut off while it was replaced is no member of that group any more and hears
 * nothing: it would wait for a leader for ever, and show its old data to whoever asks for it. One
 * "retired" is enough, because that was committed and is never taken back; "not known" is nothing,
 * because the other one may be behind. Nodes that were given up after a lost majority may come back
 * together, and elect each other: so it asks also when it starts, and now and then while it has a
 * leader.
 *
 * <p><b>Where.</b> Where all nodes have moved at once, none can be reached where it was. Whoever
 * answers a greeting says where it is now. So the operators' list of members is asked too: it is
 * what is left when nothing that the nodes remember is true any more.
 *
 * <p>One thread ticks; answers come on any.
 */
public final class Inquiry {
  /** How often it asks: a few small calls, and only while something is wrong. */
  private static final Duration PERIOD = Duration.ofSeconds(5);

  /** The same while a leader is known. */
  private static final Duration PERIOD_WITH_LEADER = Duration.ofMinutes(1);

  private static final Duration GREETING_TIMEOUT = Duration.ofSeconds(2);

  private final Node self;
  private final NodeLinks links;
  private final Consumer<Greeting> heard;
  private boolean asked;
  private long askedNanos;

  /**
   * An inquiry.
   *
   * @param heard gets every answer
   */
  public Inquiry(Node self, NodeLinks links, Consumer<Greeting> heard) {
    this.self = self;
    this.links = links;
    this.heard = heard;
  }

  /**
   * Asks if it is time.
   *
   * @param cutOff whether no leader of the metadata group is known
   * @param places the admin endpoints at which other nodes may be
   */
  public void tick(boolean cutOff, Supplier<Set<Endpoint>> places, long nowNanos) {
    Duration period = cutOff ? PERIOD : PERIOD_WITH_LEADER;
    if (asked && nowNanos - askedNanos < period.toNanos()) {
      return;
    }
    asked = true;
    askedNanos = nowNanos;
    CompletableFuture<Void> unused = ask(places.get());
  }

  /** Asks at all these places now; done when all have answered or cannot. Never fails. */
  public CompletableFuture<Void> ask(Set<Endpoint> places) {
    GreetRequest request =
        GreetRequest.newBuilder().setNodeId(self.getId()).setName(self.getName()).build();
    Set<Endpoint> others = new LinkedHashSet<>(places);
    others.remove(new Endpoint(self.getAdmin().getHost(), self.getAdmin().getPort()));
    return CompletableFuture.allOf(
        others.stream()
            .map(admin ->
                links
                    .greet(admin, request, GREETING_TIMEOUT)
                    .thenAccept(heard)
                    .exceptionally(e -> null))
            .toArray(CompletableFuture[]::new));
  }
}
