package io.flotilla.node.peer;

import io.flotilla.node.raft.RaftLinks;
import io.flotilla.node.raft.RaftLinks.Subject;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.metadata.NodeId;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Raft's messages over a mesh of its own, on the Raft port: a mesh beside the one of the
 * confirmation rounds, so that no round waits behind a full append or a piece of a snapshot.
 */
public final class RaftFrames implements RaftLinks {
  /** Behind the first attempt to connect again. */
  private static final Duration LOST_AFTER = Duration.ofMillis(100);

  private final PeerMesh mesh;
  private final PeerCalls calls;
  private final Map<Subject, PeerCalls.Subject> subjects = new EnumMap<>(Subject.class);
  private final Function<NodeId, List<InetSocketAddress>> places;
  private volatile Map<NodeId, InetSocketAddress> members = Map.of();

  /** Over this mesh, which serves nothing else; nodes stay where Raft's configurations say. */
  public RaftFrames(PeerMesh mesh) {
    this(mesh, node -> List.of());
  }

  /**
   * Over this mesh, which serves nothing else.
   *
   * <p>A group's configuration has the addresses that its members had when they became members.
   * Ratis takes a configuration with other addresses for the same one, so they stay there.
   *
   * @param places where a node may be, the likeliest first; where Raft has it is tried last
   */
  public RaftFrames(PeerMesh mesh, Function<NodeId, List<InetSocketAddress>> places) {
    this.mesh = mesh;
    this.places = places;
    this.calls = new PeerCalls(mesh);
    for (Subject each : Subject.values()) {
      subjects.put(each, new PeerCalls.Subject(number(each), each.name()));
    }
  }

  /** What stands in the frames; never changed. */
  private static int number(Subject subject) {
    return switch (subject) {
      case APPEND -> 1;
      case VOTE -> 2;
      case SNAPSHOT -> 3;
      case STAND -> 4;
    };
  }

  @Override
  public void serve(Answerer answerer) {
    subjects.forEach(
        (subject, its) -> calls.answer(its, (from, body) -> answerer.answer(from, subject, body)));
  }

  @Override
  public void onLost(Consumer<NodeId> listener) {
    mesh.onLinkDown(node -> {
      if (!mesh.isClosed()) {
        mesh.schedule(
            () -> {
              LinkStatus link = mesh.link(node);
              if (link != null && link.state() != LinkStatus.State.UP) {
                listener.accept(node);
              }
            },
            LOST_AFTER.toNanos());
      }
    });
  }

  @Override
  public void peers(Map<NodeId, InetSocketAddress> addresses) {
    members = Map.copyOf(addresses);
    moved();
  }

  /** Nodes may be at other places than before; any thread. */
  public void moved() {
    mesh.peers(() -> {
      Map<NodeId, List<InetSocketAddress>> wanted = new HashMap<>();
      members.forEach((node, address) ->
          wanted.put(
              node,
              Stream.concat(places.apply(node).stream(), Stream.of(address)).distinct().toList()));
      return wanted;
    });
  }

  @Override
  public CompletableFuture<byte[]> ask(NodeId to, Subject subject, Body body, Duration patience) {
    PeerCalls.Subject its = subjects.get(subject);
    if (its == null) {
      throw new IllegalArgumentException("there is no number for " + subject);
    }
    return calls.ask(to, its, body.bytes(), body::writeTo, patience);
  }

  @Override
  public boolean isRefusal(Throwable failure) {
    return failure instanceof PeerCalls.Refused;
  }
}
