package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ForwardedWaiter;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Snapshot header section for the nodes that forward commands to the shard, and for those of their
 * commands that are blocked.
 *
 * <p>A sender's ID is the index of the entry that registered it, so an ID is never reused, and the
 * commands of a sender that was removed never run. Senders do not expire by time, because a new
 * leader's clock may jump just when duplicates arrive.
 */
final class Senders implements SnapshotHeaderSection {
  /** More than a cluster has nodes. Beyond it, the least recently used sender is removed. */
  static final int MAX_SENDERS = 1024;

  /** One process of a node. */
  static final class Sender {
    final long id;
    final NodeId node;
    final long incarnation;
    final SenderWindow window;
    long lastUsedIndex;

    /** Its transactions with a counter up to this one can no longer commit at this shard. */
    long fence;

    private Sender(long id, NodeId node, long incarnation, SenderWindow window) {
      this.id = id;
      this.node = node;
      this.incarnation = incarnation;
      this.window = window;
      this.lastUsedIndex = id;
    }
  }

  /** Identifies a forwarded command. */
  record CommandId(long sender, long number) {}

  private record Blocked(CommandId command, long maxReplyBytes) {}

  private final NavigableMap<Long, Sender> byId = new TreeMap<>();
  private final NavigableMap<Waiter.Name, Blocked> commandsByWaiter = new TreeMap<>();
  private final Map<CommandId, Waiter.Name> waitersByCommand = new LinkedHashMap<>();

  /** Saves a lookup per command, since consecutive commands usually have the same sender. */
  private @Nullable Sender lastFound;

  /** Registers a process in place of its node's earlier one, unless it is already registered. */
  void open(NodeId node, long incarnation, long index) {
    if (idOf(node, incarnation) != 0) {
      return;
    }
    lastFound = null;
    byId.values().removeIf(sender -> sender.node.equals(node));
    if (byId.size() >= MAX_SENDERS) {
      byId.remove(
          Collections.min(byId.values(), Comparator.comparingLong(each -> each.lastUsedIndex)).id);
    }
    byId.put(index, new Sender(index, node, incarnation, new SenderWindow()));
  }

  /** The ID of this process; 0 if it is not registered. */
  long idOf(NodeId node, long incarnation) {
    for (Sender sender : byId.values()) {
      if (sender.node.equals(node) && sender.incarnation == incarnation) {
        return sender.id;
      }
    }
    return 0;
  }

  @Nullable Sender find(long id) {
    if (lastFound == null || lastFound.id != id) {
      lastFound = byId.get(id);
    }
    return lastFound;
  }

  void addWaiter(Waiter.Name name, CommandId command, long maxReplyBytes) {
    commandsByWaiter.put(name, new Blocked(command, maxReplyBytes));
    waitersByCommand.put(command, name);
  }

  /** The largest reply that a blocked client's node can receive; 0 for no limit. */
  long maxReplyBytesOf(Waiter.Name name) {
    Blocked blocked = commandsByWaiter.get(name);
    return blocked == null ? 0 : blocked.maxReplyBytes();
  }

  /** The size of the windows that bursts have enlarged. */
  long windowBytes() {
    long bytes = 0;
    for (Sender sender : byId.values()) {
      bytes += sender.window.enlargedBytes();
    }
    return bytes;
  }

  boolean hasWaiters() {
    return !commandsByWaiter.isEmpty();
  }

  /** The blocked client of this command; null if it is not blocked. */
  Waiter.@Nullable Name waiterOf(CommandId command) {
    return waitersByCommand.get(command);
  }

  /** Removes a blocked client and returns its command; null if that was not forwarded. */
  @Nullable CommandId removeWaiter(Waiter.Name name) {
    Blocked blocked = commandsByWaiter.remove(name);
    if (blocked == null) {
      return null;
    }
    waitersByCommand.remove(blocked.command());
    return blocked.command();
  }

  @Override
  public void save(ShardHead.Builder header) {
    for (Sender sender : byId.values()) {
      header
          .addSendersBuilder()
          .setId(sender.id)
          .setNode(sender.node.hex())
          .setIncarnation(sender.incarnation)
          .setFloor(sender.window.floor())
          .setOutcomes(sender.window.outcomes())
          .setLastUsedIndex(sender.lastUsedIndex)
          .setFence(sender.fence);
    }
    commandsByWaiter.forEach((name, blocked) ->
        header.addForwardedWaiters(
            ForwardedWaiter.newBuilder()
                .setIndex(name.index())
                .setPlace(name.position())
                .setSender(blocked.command().sender())
                .setNumber(blocked.command().number())
                .setMaxReplyBytes(blocked.maxReplyBytes())));
  }

  @Override
  public void restore(ShardHead header) {
    lastFound = null;
    for (var saved : header.getSendersList()) {
      SenderWindow window = SenderWindow.of(saved.getFloor(), saved.getOutcomes());
      Sender sender =
          new Sender(saved.getId(), nodeId(saved.getNode()), saved.getIncarnation(), window);
      sender.lastUsedIndex = saved.getLastUsedIndex();
      sender.fence = saved.getFence();
      byId.put(sender.id, sender);
    }
    for (ForwardedWaiter saved : header.getForwardedWaitersList()) {
      addWaiter(
          new Waiter.Name(saved.getIndex(), saved.getPlace()),
          new CommandId(saved.getSender(), saved.getNumber()),
          saved.getMaxReplyBytes());
    }
  }

  private static NodeId nodeId(String hex) {
    try {
      return new NodeId(hex);
    } catch (IllegalArgumentException e) {
      throw new CorruptException("snapshot header contains an invalid sender: " + e.getMessage());
    }
  }
}
