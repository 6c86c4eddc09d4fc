package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.session.TransactionState.Watch;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Serves a cluster client's requests across slots, if {@link ClusterSettings#CROSS_SLOT} allows
 * them. They are forwarded like a plain client's. That path has no order with the local one, so
 * such a request waits for the connection's earlier requests, and the later ones wait for it.
 *
 * <p>Confined to the connection's loop.
 */
final class CrossSlotAccess {
  /** Invalidations at this port come only from the node's own replicas. */
  private static final Reply TRACKED =
      Reply.error(
          ErrorReplies.CROSS_SLOT.text()
              + ". With CLIENT TRACKING, only the plain port reads across slots");

  private final Session session;

  /** Created on first use. */
  private @Nullable ForwardingShardAccess forwarding;

  private @Nullable ClientRequest lastRequest;

  CrossSlotAccess(Session session) {
    this.session = session;
  }

  boolean isEnabled() {
    return view().allowsCrossSlot() && session.context().forwarder() != null;
  }

  /** Makes the request wait if a forwarded one has no reply yet; returns whether it waits. */
  boolean holds(ClientRequest request) {
    if (lastRequest == null) {
      return false;
    }
    if (lastRequest.reply() != null) {
      lastRequest = null;
      return false;
    }
    session.dispatcher().hold(request, Reason.IN_ORDER);
    return true;
  }

  /**
   * Routes a request that spans slots, of which this is one. Returns null if it has completed or is
   * waiting.
   */
  @Nullable Shard route(ClientRequest request, int slot) {
    Shard shard = view().shardOf(slot);
    if (!session.replyQueue().isEmpty()) {
      session.dispatcher().hold(request, Reason.IN_ORDER);
      return null;
    }
    if (shard == null) {
      session.dispatcher().reject(request, ErrorReplies.NOT_SERVED);
      return null;
    }
    request.setRoute(slot, new Route.Local(shard, true));
    return shard;
  }

  /** Handles EXEC and returns true if its keys, including the watched ones, span slots. */
  boolean routesTransaction(
      ClientRequest exec, List<ClientRequest> commands, TransactionAccess access) {
    TransactionState transaction = session.transactions();
    int first = KeySlot.NO_KEYS;
    boolean spansSlots = false;
    for (ClientRequest each : commands) {
      if (each.entry().coversShards() || ClusterScanCommand.readsShard(each)) {
        return false; // It has a meaning only on one of this node's shards.
      }
      if (each.entry().isShardCommand()) {
        int slot = KeySlot.of(each.entry(), each.arguments());
        if (slot == KeySlot.CROSS_SLOT) {
          spansSlots = true;
          slot = KeySlot.ofFirstKey(each.entry(), each.arguments());
        }
        spansSlots |= slot >= 0 && first >= 0 && slot != first;
        first = first < 0 ? slot : first;
      }
    }
    for (Watch each : transaction.watches()) {
      int slot = HashSlot.of(each.condition().key());
      spansSlots |= first >= 0 && slot != first;
      first = first < 0 ? slot : first;
    }
    Shard shard = spansSlots ? route(exec, first) : null;
    if (shard != null) {
      exec.setForwarded(true);
      transaction.submit(exec, commands, access, shard, false);
    }
    return spansSlots;
  }

  /** Submits all or part of a request that {@linkplain ClientRequest#isForwarded is forwarded}. */
  void submit(ShardRequest request) {
    ClientRequest client = request.clientRequest();
    BoundCommand entry = client.entry();
    if (client.isCached() && !entry.isWatch() && !entry.command().has(CommandFlag.WRITE)) {
      request.complete(TRACKED);
    } else {
      lastRequest = client;
      forwarding().submit(request);
    }
  }

  ForwardingShardAccess forwarding() {
    if (forwarding == null) {
      forwarding = new ForwardingShardAccess(session);
    }
    return forwarding;
  }

  @Nullable CompletableFuture<?> pendingCommits() {
    return forwarding == null ? null : forwarding.pendingCommits();
  }

  /** A replica count for the forwarded writes; the maximum integer if there are none. */
  int replicas(ToIntFunction<ShardAccess> count) {
    return forwarding != null && forwarding.hasWritten()
        ? count.applyAsInt(forwarding)
        : Integer.MAX_VALUE;
  }

  void close() {
    if (forwarding != null) {
      forwarding.close();
    }
  }

  private ClusterView view() {
    return session.context().router().table().view();
  }
}
