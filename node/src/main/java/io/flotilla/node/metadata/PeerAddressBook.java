package io.flotilla.node.metadata;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Address book of the other nodes, combining the metadata with addresses learned through gossip.
 *
 * <p>A node that restarts with new addresses registers them in the metadata, which requires a
 * metadata quorum. If too many nodes have moved, there is no quorum until they find each other. So
 * each node also announces its addresses to every node it reaches, which forward them, and all
 * nodes persist them.
 *
 * <p>Addresses are neither trusted nor required to arrive in order: the connecting node learns the
 * peer's identity from the handshake and tries the next address if it is the wrong node. The order
 * only determines which address is tried first:
 *
 * <pre>
 *   announced by the node itself ▸ forwarded by others, or persisted ▸ stored in the metadata
 * </pre>
 *
 * <p>Thread-safe. Listeners run on the thread that delivered the update and must not block.
 */
public final class PeerAddressBook {
  /** Maximum number of forwarded addresses retained per node; the oldest is dropped first. */
  private static final int MAX_FORWARDED = 3;

  /** The addresses of a node that other nodes connect to. */
  public record NodeAddresses(Endpoint raft, Endpoint peer, Endpoint admin) {
    /** Returns the addresses in a node's record. */
    public static NodeAddresses of(Node node) {
      return of(ClusterViewBuilder.node(node));
    }

    private static NodeAddresses of(ClusterView.Node node) {
      return new NodeAddresses(node.raft(), node.peer(), node.admin());
    }
  }

  private final NodeId self;
  private final NodeAddresses own;
  private final List<Runnable> moveListeners = new CopyOnWriteArrayList<>();
  private final List<BiConsumer<NodeId, NodeAddresses>> announceListeners =
      new CopyOnWriteArrayList<>();

  private final Map<NodeId, NodeAddresses> announced = new HashMap<>();
  private final Map<NodeId, List<NodeAddresses>> forwarded = new HashMap<>();
  private Map<NodeId, NodeAddresses> fromMetadata = new HashMap<>();

  /** Creates an address book that knows only this node's addresses. */
  public PeerAddressBook(Node self) {
    this.self = new NodeId(self.getId());
    this.own = NodeAddresses.of(self);
  }

  /** Adds the nodes persisted in the data directory before startup. */
  public void addPersisted(Collection<Node> nodes) {
    synchronized (this) {
      for (Node node : nodes) {
        NodeId id = new NodeId(node.getId());
        fromMetadata.put(id, NodeAddresses.of(node));
        if (!id.equals(self)) {
          forwarded.put(id, List.of(NodeAddresses.of(node)));
        }
      }
    }
    moveListeners.forEach(Runnable::run);
  }

  /**
   * Registers a listener that runs whenever a node's candidate addresses or the set of nodes
   * changes.
   */
  public void onMove(Runnable listener) {
    moveListeners.add(listener);
  }

  /** Registers a listener for nodes that announce a new address for themselves. */
  public void onAnnouncement(BiConsumer<NodeId, NodeAddresses> listener) {
    announceListeners.add(listener);
  }

  /** Sets the nodes in the metadata; only these are contacted from now on. */
  public void fromMetadata(ClusterView view) {
    Map<NodeId, NodeAddresses> next = new HashMap<>();
    view.nodes().forEach((id, node) -> next.put(id, NodeAddresses.of(node)));
    synchronized (this) {
      if (next.equals(fromMetadata)) {
        return;
      }
      fromMetadata = next;
    }
    moveListeners.forEach(Runnable::run);
  }

  /** Records the addresses that a node announced for itself. */
  public void announced(NodeId node, NodeAddresses addresses) {
    synchronized (this) {
      List<NodeAddresses> before = of(node);
      announced.put(node, addresses);
      if (node.equals(self) || (!before.isEmpty() && before.getFirst().equals(addresses))) {
        return;
      }
    }
    moveListeners.forEach(Runnable::run);
    announceListeners.forEach(listener -> listener.accept(node, addresses));
  }

  /** Records addresses that a node announced to a third node, which forwarded them. */
  public void forwarded(NodeId node, NodeAddresses addresses) {
    synchronized (this) {
      if (node.equals(self) || of(node).contains(addresses)) {
        return;
      }
      List<NodeAddresses> candidates = new ArrayList<>(List.of(addresses));
      candidates.addAll(forwarded.getOrDefault(node, List.of()));
      forwarded.put(
          node, List.copyOf(candidates.subList(0, Math.min(MAX_FORWARDED, candidates.size()))));
    }
    moveListeners.forEach(Runnable::run);
  }

  /** Returns the node's candidate addresses, most likely first; empty if the node is unknown. */
  public synchronized List<NodeAddresses> of(NodeId node) {
    Set<NodeAddresses> candidates = new LinkedHashSet<>();
    add(candidates, announced.get(node));
    candidates.addAll(forwarded.getOrDefault(node, List.of()));
    add(candidates, fromMetadata.get(node));
    return List.copyOf(candidates);
  }

  private static void add(Set<NodeAddresses> candidates, @Nullable NodeAddresses addresses) {
    if (addresses != null) {
      candidates.add(addresses);
    }
  }

  /** Returns one kind of address for each other cluster node, most likely first. */
  public synchronized Map<NodeId, List<Endpoint>> others(Function<NodeAddresses, Endpoint> kind) {
    Map<NodeId, List<Endpoint>> others = new HashMap<>();
    for (NodeId node : fromMetadata.keySet()) {
      if (!node.equals(self)) {
        others.put(node, of(node).stream().map(kind).distinct().toList());
      }
    }
    return others;
  }

  /**
   * Returns the gossip for a newly connected peer: this node's addresses and those of other nodes
   * that have moved.
   */
  public synchronized Map<NodeId, NodeAddresses> gossip() {
    Map<NodeId, NodeAddresses> gossip = new HashMap<>();
    announced.forEach((node, addresses) -> {
      if (!addresses.equals(fromMetadata.get(node))) {
        gossip.put(node, addresses);
      }
    });
    gossip.put(self, own);
    return gossip;
  }

  /** Returns the nodes with their self-announced addresses, or unchanged if they announced none. */
  public synchronized List<Node> withLatestAddresses(List<Node> nodes) {
    return nodes.stream()
        .map(node -> {
          NodeId id = new NodeId(node.getId());
          NodeAddresses addresses = id.equals(self) ? own : announced.get(id);
          return addresses == null
              ? node
              : node.toBuilder()
                  .setRaft(ClusterViewBuilder.message(addresses.raft()))
                  .setPeer(ClusterViewBuilder.message(addresses.peer()))
                  .setAdmin(ClusterViewBuilder.message(addresses.admin()))
                  .build();
        })
        .toList();
  }
}
