package io.flotilla.node.tracking;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.forwarding.ClientIds;
import io.flotilla.node.peer.PeerCalls;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The calls between nodes for CLIENT TRACKING with REDIRECT to another node's plain client. The
 * tracking client's node keeps the keys, and sends the invalidations to the target's node.
 *
 * <pre>
 *   attach   target:u64                                      → [token:u64]
 *   deliver  target:u64 token:u64 count (count key:block*)*  → [1]
 *   fetch    target:u64                                      → [1]
 * </pre>
 *
 * <p>The response to attach and deliver is empty if the target does not exist. The target's node
 * sends fetch before the target's requests. Its response follows the deliveries for all
 * acknowledged writes, and is empty if no client redirects to the target any more. When that node
 * loses contact with a redirecting node, the target receives an invalidation of everything.
 *
 * <p>Thread-safe.
 */
public final class RedirectLinks {
  private static final PeerCalls.Subject ATTACH = new PeerCalls.Subject(40, "TRACKING_ATTACH");
  private static final PeerCalls.Subject DELIVER = new PeerCalls.Subject(41, "TRACKING_DELIVER");
  private static final PeerCalls.Subject FETCH = new PeerCalls.Subject(42, "TRACKING_FETCH");

  /** Longer than the other node waits for a silent leader. */
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  private static final byte[] NO = {};
  private static final byte[] YES = {1};

  /** This node's redirects to other nodes, by target. */
  private final Map<Long, Set<Outgoing>> outgoing = new ConcurrentHashMap<>();

  private final AtomicLong unconfirmedBytes = new AtomicLong();
  private volatile @Nullable PeerCalls calls;

  /**
   * Starts exchanging calls with the other nodes.
   *
   * @param incoming receives their calls
   * @param sender sends this node's calls over {@code links}
   */
  public void connect(
      SessionContext context, PeerCalls incoming, PeerCalls sender, PeerMesh links) {
    ClientRegistry clients = context.clients();
    calls = sender;
    incoming.register(
        ATTACH,
        (from, body) ->
            CompletableFuture.completedFuture(onAttach(clients, from, new ByteSource(body))));
    incoming.register(
        DELIVER,
        (from, body) ->
            CompletableFuture.completedFuture(onDeliver(clients, from, new ByteSource(body))));
    incoming.register(FETCH, (from, body) -> onFetch(new ByteSource(body).u64()));
    links.onLinkDown(node -> {
      for (Session each : clients.all()) {
        InvalidationInbox inbox = each.featureIfUsed(InvalidationInbox.class);
        if (inbox != null) {
          onContactLost(inbox, node);
        }
      }
    });
  }

  private CompletableFuture<byte[]> call(NodeId node, PeerCalls.Subject subject, ByteSink body) {
    return requireNonNull(calls)
        .call(node, subject, body.size(), out -> out.put(body.array(), 0, body.size()), TIMEOUT);
  }

  // ------------------------------------------------------------------ the tracking client's node

  /**
   * The other node to which a redirect target of this client would belong; null if there is none.
   */
  @Nullable NodeId nodeOf(Session owner, long target) {
    if (!owner.isPlain() || calls == null) {
      return null;
    }
    RouteTable routes = owner.context().router().table();
    return routes.view().nodes().keySet().stream()
        .filter(node -> !node.equals(routes.self()) && ClientIds.belongsTo(target, node))
        .findFirst()
        .orElse(null);
  }

  /**
   * Opens a redirect.
   *
   * @param then runs on the owner's loop, with null if the node does not confirm the target
   */
  void attach(Session owner, NodeId node, long target, Consumer<@Nullable Invalidations> then) {
    Outgoing redirect = new Outgoing(owner, node, target);
    outgoing.compute(
        target,
        (id, known) -> {
          Set<Outgoing> all = known == null ? ConcurrentHashMap.newKeySet() : known;
          all.add(redirect);
          return all;
        });
    var unused =
        call(node, ATTACH, new ByteSink(Long.BYTES).u64(target))
            .exceptionally(unreachable -> NO)
            .thenAccept(response ->
                owner
                    .connection()
                    .loop()
                    .execute(() -> {
                      if (response.length == 0) {
                        redirect.release();
                        then.accept(null);
                      } else {
                        redirect.token = new ByteSource(response).u64();
                        InvalidationInbox.of(owner).ownRedirects.add(redirect.sender);
                        then.accept(redirect.sender);
                      }
                    }));
  }

  private CompletableFuture<byte[]> onFetch(long target) {
    Set<Outgoing> all = outgoing.getOrDefault(target, Set.of());
    Outgoing any = all.stream().findAny().orElse(null);
    if (any == null) {
      return CompletableFuture.completedFuture(NO);
    }
    return InvalidationInbox.fetchFromLeaders(any.owner)
        .thenCompose(fetched ->
            CompletableFuture.allOf(
                all.stream()
                    .map(each -> each.sender.delivered())
                    .toArray(CompletableFuture<?>[]::new)))
        .thenCompose(delivered ->
            all.stream().anyMatch(each -> each.sender.isUnreachable())
                ? CompletableFuture.failedFuture(new IOException("invalidations were lost"))
                : CompletableFuture.completedFuture(YES));
  }

  /** One client's redirect to another node. */
  private final class Outgoing implements RemoteInvalidations.TargetNode {
    final Session owner;
    final RemoteInvalidations sender;
    private final NodeId node;
    private final long target;
    long token;

    Outgoing(Session owner, NodeId node, long target) {
      this.owner = owner;
      this.node = node;
      this.target = target;
      this.sender = new RemoteInvalidations(owner, target, this, unconfirmedBytes);
    }

    @Override
    public CompletableFuture<Boolean> deliver(List<List<String>> messages) {
      ByteSink body = new ByteSink(64).u64(target).u64(token).varint(messages.size());
      for (List<String> keys : messages) {
        body.varint(keys.size());
        keys.forEach(key -> body.block(Ascii.bytes(key)));
      }
      return call(node, DELIVER, body).thenApply(response -> response.length > 0);
    }

    @Override
    public void release() {
      outgoing.computeIfPresent(
          target, (id, all) -> all.remove(this) && all.isEmpty() ? null : all);
    }
  }

  // ------------------------------------------------------------------ the target's node

  private byte[] onAttach(ClientRegistry clients, NodeId from, ByteSource body) {
    Session target = clients.find(body.u64());
    if (target == null || !target.isPlain()) {
      return NO;
    }
    InvalidationInbox inbox = InvalidationInbox.of(target);
    inbox.redirectingNodes.put(from, new Incoming(inbox, from, target.id()));
    return new ByteSink(Long.BYTES).u64(inbox.token).toByteArray();
  }

  private byte[] onDeliver(ClientRegistry clients, NodeId from, ByteSource body) {
    long id = body.u64();
    Session target = clients.find(id);
    InvalidationInbox inbox = target == null ? null : target.featureIfUsed(InvalidationInbox.class);
    if (inbox == null || inbox.token != body.u64() || !inbox.isOpen()) {
      return NO;
    }
    inbox.redirectingNodes.computeIfAbsent(from, node -> new Incoming(inbox, node, id));
    for (int messages = body.count(1); messages > 0; messages--) {
      byte[][] keys = new byte[body.count(1)][];
      Arrays.setAll(keys, i -> body.block());
      inbox.invalidate(Arrays.asList(keys), true);
    }
    return YES;
  }

  private static void onContactLost(InvalidationInbox inbox, NodeId node) {
    if (inbox.redirectingNodes.remove(node) != null) {
      inbox.invalidate(List.of(), true);
    }
  }

  /**
   * A node's redirects to one client. Each attach replaces it, so a late response ends no newer
   * one.
   */
  private final class Incoming implements InvalidationInbox.Source {
    private final InvalidationInbox inbox;
    private final NodeId node;
    private final long target;

    Incoming(InvalidationInbox inbox, NodeId node, long target) {
      this.inbox = inbox;
      this.node = node;
      this.target = target;
    }

    @Override
    public CompletableFuture<?> fetch() {
      return call(node, FETCH, new ByteSink(Long.BYTES).u64(target))
          .whenComplete((response, failure) -> {
            if (failure != null) {
              onContactLost(inbox, node);
            } else if (response.length == 0) {
              inbox.redirectingNodes.remove(node, this);
            }
          });
    }
  }
}
