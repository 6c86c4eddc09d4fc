package io.flotilla.node.peer;

import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.ids.NodeId;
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
 * Carries Raft RPCs over a dedicated mesh on the Raft port. It is separate from the mesh for
 * ReadIndex rounds, so that no round waits behind a large append or a snapshot chunk.
 */
public final class RaftFrames implements RaftLinks {
  /** Longer than the delay before the first reconnect attempt. */
  private static final Duration LOST_AFTER = Duration.ofMillis(100);

  private final PeerMesh mesh;
  private final PeerCalls calls;
  private final boolean detached;
  private final Map<Subject, PeerCalls.Subject> subjects = new EnumMap<>(Subject.class);
  private final Function<NodeId, List<InetSocketAddress>> addressLookup;
  private volatile Map<NodeId, InetSocketAddress> members = Map.of();

  /** Uses this dedicated mesh, with only the addresses in the Raft configurations. */
  public RaftFrames(PeerMesh mesh) {
    this(mesh, false, node -> List.of());
  }

  /**
   * Uses this dedicated mesh.
   *
   * <p>A group's configuration holds the addresses that its members had when they joined. Ratis
   * treats configurations that differ only in addresses as equal, so they are never updated.
   *
   * @param detached whether the configurations may hold the addresses of another cluster, of which
   *     this one is a copy; they are then used only for unknown nodes
   * @param addressLookup a node's candidate addresses, most likely first; the address in the
   *     configuration is tried last
   */
  public RaftFrames(
      PeerMesh mesh, boolean detached, Function<NodeId, List<InetSocketAddress>> addressLookup) {
    this.mesh = mesh;
    this.detached = detached;
    this.addressLookup = addressLookup;
    this.calls = new PeerCalls(mesh);
    for (Subject each : Subject.values()) {
      subjects.put(each, new PeerCalls.Subject(number(each), each.name()));
    }
  }

  /** The wire values; must never change. */
  private static int number(Subject subject) {
    return switch (subject) {
      case APPEND -> 1;
      case VOTE -> 2;
      case SNAPSHOT -> 3;
      case START_ELECTION -> 4;
    };
  }

  @Override
  public void serve(RequestHandler handler) {
    subjects.forEach((subject, rpcSubject) ->
        calls.register(rpcSubject, (from, body) -> handler.handle(from, subject, body)));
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
    addressesChanged();
  }

  /** Called when node addresses may have changed. Thread-safe. */
  public void addressesChanged() {
    mesh.peers(() -> {
      Map<NodeId, List<InetSocketAddress>> wanted = new HashMap<>();
      members.forEach((node, address) -> wanted.put(node, candidates(node, address)));
      return wanted;
    });
  }

  private List<InetSocketAddress> candidates(NodeId node, InetSocketAddress configured) {
    List<InetSocketAddress> known = addressLookup.apply(node);
    return Stream.concat(
            known.stream(), detached && !known.isEmpty() ? Stream.empty() : Stream.of(configured))
        .distinct()
        .toList();
  }

  @Override
  public CompletableFuture<byte[]> call(NodeId to, Subject subject, Body body, Duration timeout) {
    PeerCalls.Subject rpcSubject = subjects.get(subject);
    if (rpcSubject == null) {
      throw new IllegalArgumentException("no peer RPC type is registered for " + subject);
    }
    return calls.call(to, rpcSubject, body.bytes(), body::writeTo, timeout);
  }

  @Override
  public void schedule(Runnable task, long delayNanos) {
    if (delayNanos > 0) {
      mesh.schedule(task, delayNanos);
    } else {
      mesh.post(task);
    }
  }

  @Override
  public boolean isRejection(Throwable failure) {
    return failure instanceof PeerCalls.RejectedException;
  }
}
