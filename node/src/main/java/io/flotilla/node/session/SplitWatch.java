package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.session.TransactionState.Watch;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * A WATCH of keys in several slots, as one ordinary read per slot. The versions need not be from
 * one instant, because EXEC compares each on its own. Each read can follow its slot to any shard.
 */
final class SplitWatch {
  private final ClientRequest request;
  private final BiConsumer<Reply, List<Watch>> callback;
  private final List<SubRequest> parts = new ArrayList<>();
  private final List<Watch> watches = new ArrayList<>();
  private Reply reply = Reply.OK;
  private int missing;

  /**
   * Creates the reads of a WATCH that has been routed.
   *
   * @param callback receives OK and the versions, or an error
   */
  SplitWatch(
      Session session,
      ClientRequest request,
      byte[][] argv,
      BiConsumer<Reply, List<Watch>> callback) {
    this.request = request;
    this.callback = callback;

    Map<Integer, List<byte[]>> bySlot = new LinkedHashMap<>();
    for (int i = 1; i < argv.length; i++) {
      bySlot
          .computeIfAbsent(HashSlot.of(argv[i]), slot -> new ArrayList<>(List.of(argv[0])))
          .add(argv[i]);
    }
    ClusterView view = session.context().router().table().view();
    bySlot.forEach((slot, words) -> addPart(session, view, slot, words.toArray(byte[][]::new)));
    missing = parts.size();
  }

  private void addPart(Session session, ClusterView view, int slot, byte[][] argv) {
    Shard owner = view.shardOf(slot);
    int position = parts.size();
    parts.add(
        new SubRequest(
            session,
            owner == null ? requireNonNull(request.route()).shard() : owner,
            slot,
            Kind.READ,
            session.context().registry().command(argv),
            argv,
            request,
            versions -> onReply(parts.get(position), argv, versions)));
    parts.getLast().readsVersions = true;
  }

  /** Submits the reads shard by shard, so that those of one shard share a run. */
  void begin(ShardAccess shards) {
    parts.stream()
        .sorted(Comparator.comparingInt(part -> part.shard.number()))
        .forEach(shards::submit);
  }

  private void onReply(SubRequest part, byte[][] argv, Reply partReply) {
    watches.addAll(Watch.of(argv, request.database(), part.shard.id(), partReply));
    if (partReply instanceof Reply.Error) {
      reply = partReply;
    }
    if (--missing == 0) {
      callback.accept(reply, reply instanceof Reply.Error ? List.of() : watches);
    }
  }
}
