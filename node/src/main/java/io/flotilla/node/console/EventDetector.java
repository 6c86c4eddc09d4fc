package io.flotilla.node.console;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.console.Event;
import io.flotilla.proto.console.EventKind;
import io.flotilla.statemachine.ids.NodeId;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Turns what a node observes into events: changes of terms, of links and of counters. The first
 * observation of a group or a node is not a change. Thread-safe, and never blocks.
 */
public final class EventDetector {
  private final GroupId metadataGroup;
  private final Consumer<Event.Builder> events;
  private final Map<GroupId, Long> terms = new HashMap<>();

  /** Whether each node's link is up; a node is absent until its link has been up once. */
  private final Map<NodeId, Boolean> links = new HashMap<>();

  private final Map<EventKind, Long> counts = new EnumMap<>(EventKind.class);

  public EventDetector(GroupId metadataGroup, Consumer<Event.Builder> events) {
    this.metadataGroup = metadataGroup;
    this.events = events;
  }

  /** Observes a group's leader. */
  public synchronized void leader(ClusterView view, GroupId group, LeaderHint leader) {
    Long previous = terms.get(group);
    terms.merge(group, leader.term(), Math::max);
    ClusterView.Shard shard = view.shard(group);
    ClusterView.Node node = view.node(leader.node());
    if (previous != null
        && leader.term() > previous
        && node != null
        && (shard != null || group.equals(metadataGroup))) {
      events.accept(
          Event.newBuilder()
              .setKind(EventKind.EVENT_KIND_ELECTION)
              .setNodeName(node.name())
              .setGroup(shard == null ? "metadata" : Integer.toString(shard.number()))
              .setTerm(leader.term()));
    }
  }

  /** Observes the links to all nodes, and forgets the nodes and shards that were removed. */
  public synchronized void links(ClusterView view, Predicate<NodeId> isUp) {
    terms.keySet().removeIf(group -> view.shard(group) == null && !group.equals(metadataGroup));
    links.keySet().retainAll(view.nodes().keySet());
    for (ClusterView.Node node : view.nodes().values()) {
      boolean up = isUp.test(node.id());
      Boolean wasUp = up ? links.put(node.id(), true) : links.replace(node.id(), false);
      if (wasUp != null && wasUp != up) {
        events.accept(
            Event.newBuilder()
                .setKind(up ? EventKind.EVENT_KIND_NODE_BACK : EventKind.EVENT_KIND_NODE_LOST)
                .setNodeName(node.name()));
      }
    }
  }

  /** Observes how often something has happened on this node since it started. */
  public synchronized void count(EventKind kind, long total) {
    long increase = total - counts.getOrDefault(kind, 0L);
    if (increase > 0) {
      counts.put(kind, total);
      events.accept(Event.newBuilder().setKind(kind).setCount((int) increase));
    }
  }
}
