package io.flotilla.node.forwarding;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.ForwardedRequest.Kind;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.ScriptReferences;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Presents the shards' script caches to plain clients as one: a script is cached if any shard has
 * it. A script is copied only when a shard turns out to need it, so EVAL involves no other shard.
 *
 * <pre>
 *   a shard lacks a script ─▶ SCRIPT EXISTS on all shards ─▶ SCRIPT SHOW on one ─▶ SCRIPT LOAD
 * </pre>
 *
 * <p>Confined to the home loop, which also runs the callbacks.
 */
final class SharedScripts {
  private record Copy(String digest, GroupId from, GroupId to) {}

  private final Forwarder forwarder;

  /** The shards that have not replied for a write deadline. Searches do not wait for them. */
  private final Set<GroupId> unreachable = new HashSet<>();

  /**
   * The copies with their callbacks, at most one per connection. They run one at a time for each
   * pair of shards, which bounds the sources that the node holds.
   */
  private final Map<Copy, List<Consumer<Boolean>>> copies = new LinkedHashMap<>();

  SharedScripts(Forwarder forwarder) {
    this.forwarder = forwarder;
  }

  /** Copies the scripts that the item needs to the shard, and reports whether it found them all. */
  void fetch(BatchItem item, GroupId target, Consumer<Boolean> callback) {
    List<String> digests =
        List.copyOf(ScriptReferences.digests(item, ShardStateMachine.MAX_CACHED_SCRIPTS));
    new Search(digests, target, callback).start();
  }

  /** Empties the caches of these shards, and reports OK or an error. */
  void flush(Iterator<GroupId> shards, Consumer<Reply> callback) {
    if (!shards.hasNext()) {
      callback.accept(Reply.OK);
      return;
    }
    send(
        shards.next(),
        Kind.WRITE,
        "FLUSH",
        List.of(),
        reply -> flush(shards, rest -> callback.accept(reply.equals(Reply.OK) ? rest : reply)));
  }

  private final class Search {
    private final List<String> digests;
    private final GroupId target;
    private final Map<String, Copy> found = new HashMap<>();

    /** Includes the target, whose leader may have a script of EVAL_RO that is not logged yet. */
    private final Set<GroupId> awaited = new HashSet<>(forwarder.groups());

    /** Null once the search has ended. */
    private @Nullable Consumer<Boolean> callback;

    Search(List<String> digests, GroupId target, Consumer<Boolean> callback) {
      this.digests = digests;
      this.target = target;
      this.callback = callback;
    }

    void start() {
      awaited.removeAll(unreachable);
      List<byte[]> arguments = digests.stream().map(Ascii::bytes).toList();
      for (GroupId shard : awaited) {
        send(shard, Kind.READ, "EXISTS", arguments, reply -> onReply(shard, reply));
      }
      if (awaited.isEmpty()) {
        end();
      }
    }

    private void onReply(GroupId shard, Reply reply) {
      awaited.remove(shard);
      if (reply.equals(InternalRequest.NO_REPLY) && unreachable.add(shard)) {
        probe(shard);
      }
      if (reply instanceof Reply.Array cached) {
        for (int i = 0; i < digests.size(); i++) {
          if (cached.elements().get(i).equals(Reply.ONE)) {
            found.putIfAbsent(digests.get(i), new Copy(digests.get(i), shard, target));
          }
        }
      }
      if (awaited.isEmpty() || found.size() == digests.size()) {
        end();
      }
    }

    private void end() {
      if (callback != null) {
        copyAll(List.copyOf(found.values()).iterator(), found.size() == digests.size(), callback);
        callback = null;
      }
    }
  }

  /**
   * Queries an unreachable shard until it replies or has no slots. Each attempt lasts a deadline.
   */
  private void probe(GroupId shard) {
    send(
        shard,
        Kind.READ,
        "EXISTS",
        List.of(new byte[0]),
        reply -> {
          if (reply.equals(InternalRequest.NO_REPLY) && forwarder.groups().contains(shard)) {
            probe(shard);
          } else {
            unreachable.remove(shard);
          }
        });
  }

  private void copyAll(Iterator<Copy> remaining, boolean complete, Consumer<Boolean> callback) {
    if (!remaining.hasNext()) {
      callback.accept(complete);
      return;
    }
    Copy copy = remaining.next();
    boolean idle = firstBetweenSameShards(copy) == null;
    copies
        .computeIfAbsent(copy, unused -> new ArrayList<>())
        .add(copied -> {
          if (copied) {
            copyAll(remaining, complete, callback);
          } else {
            callback.accept(false);
          }
        });
    if (idle) {
      start(copy);
    }
  }

  private void start(Copy copy) {
    send(
        copy.from(),
        Kind.READ,
        "SHOW",
        List.of(Ascii.bytes(copy.digest())),
        shown -> {
          if (shown instanceof Reply.Bulk source) {
            send(copy.to(), Kind.WRITE, "LOAD", List.of(source.bytes()), reply -> end(copy, reply));
          } else {
            end(copy, shown);
          }
        });
  }

  /** After a timeout, the copies that wait for the same shards fail too. */
  private void end(Copy copy, Reply reply) {
    List<Consumer<Boolean>> callbacks = requireNonNull(copies.remove(copy));
    Copy next = firstBetweenSameShards(copy);
    while (next != null && reply.equals(InternalRequest.NO_REPLY)) {
      callbacks.addAll(requireNonNull(copies.remove(next)));
      next = firstBetweenSameShards(copy);
    }
    if (next != null) {
      start(next);
    }
    callbacks.forEach(callback -> callback.accept(reply instanceof Reply.Bulk));
  }

  private @Nullable Copy firstBetweenSameShards(Copy copy) {
    return copies.keySet().stream()
        .filter(each -> each.from().equals(copy.from()) && each.to().equals(copy.to()))
        .findFirst()
        .orElse(null);
  }

  private void send(
      GroupId shard,
      Kind kind,
      String subcommand,
      List<byte[]> arguments,
      Consumer<Reply> callback) {
    byte[][] argv =
        Stream.concat(Stream.of("SCRIPT", subcommand).map(Ascii::bytes), arguments.stream())
            .toArray(byte[][]::new);
    Call call =
        new Call(new BatchItem.Single(argv), Scope.plain(0, false), false, false, false, null);
    InternalRequest request = new InternalRequest(shard, kind, call, callback);
    forwarder.strand(forwarder.home, request, ClientTrackingListener.NO_CLIENT).submit(request);
  }
}
