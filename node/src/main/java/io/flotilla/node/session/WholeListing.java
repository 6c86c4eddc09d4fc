package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.node.transactions.Listings;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.ListingStamp;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * One KEYS, DBSIZE or RANDOMKEY on several shards. It is repeated until each shard has served
 * exactly the expected slots, and {@link Listings} finds no part of a transaction in the replies.
 *
 * <p>Confined to the connection's loop.
 */
final class WholeListing {
  /**
   * A healthy cluster may need one repetition with a pause and one with further shards. They run
   * even if the request has spent its time on a failover, a long reply or CLIENT PAUSE.
   */
  private static final int MIN_REPETITIONS = 2;

  /** The purpose of a read of one shard. */
  private enum Role {
    /** The client's command. */
    LISTS,
    /** The shard's weight for RANDOMKEY, which needs no check. */
    WEIGHS,
    /** The stamp of a shard that a cluster client does not see here. */
    STAMPS
  }

  private record Part(Shard shard, Role role) {}

  private final Session session;
  private final ClientRequest request;
  private final ReplyMerge merge;
  private final Kind kind;
  private final Consumer<Reply> done;
  private final Listings.Listing listing;
  private int failedChecks;

  /** Prepares a listing of the local replicas if the kind says so, and otherwise of the leaders. */
  WholeListing(
      Session session, ClientRequest request, ReplyMerge merge, Kind kind, Consumer<Reply> done) {
    this.session = session;
    this.request = request;
    this.merge = merge;
    this.kind = kind;
    this.listing = session.context().listings().begin(Listings.ALL_KEYS);
    this.done =
        reply -> {
          listing.close();
          done.accept(reply);
        };
  }

  /** Starts an attempt. */
  void attempt() {
    CompletableFuture<?> quiet = listing.beginAttempt();
    if (quiet.isDone()) {
      read();
    } else {
      var unused = quiet.thenRunAsync(this::read, session.connection().loop()::execute);
    }
  }

  private void read() {
    RouteTable routes = session.context().router().table();
    List<Part> parts = plan(routes);
    Command size = session.context().registry().command(ShardFanOut.DBSIZE);
    SubRequestGroup group =
        new SubRequestGroup(session, request, replies -> onReplies(routes, parts, replies));
    for (Part part : parts) {
      boolean lists = part.role == Role.LISTS;
      SubRequest read =
          group.add(
              part.shard,
              ShardRequest.NO_SLOT,
              part.role == Role.STAMPS ? Kind.READ : kind,
              lists ? request.entry().command() : size,
              lists ? request.arguments() : ShardFanOut.DBSIZE);
      read.stamping = listing.stamping();
      read.needsForwarding = part.role == Role.STAMPS;
    }
    group.begin();
  }

  private List<Part> plan(RouteTable routes) {
    List<Shard> covered =
        kind == Kind.READ ? session.shards().coveredShards(routes) : routes.held();
    List<Part> parts = new ArrayList<>();
    for (Shard shard : routes.view().shards()) {
      if (covered.contains(shard)) {
        parts.add(new Part(shard, Role.LISTS));
        if (merge == ReplyMerge.RANDOM) {
          parts.add(new Part(shard, Role.WEIGHS));
        }
      } else if (listing.otherShards().contains(shard.id())
          && session.shards().canForward(routes)) {
        parts.add(new Part(shard, Role.STAMPS));
      }
    }
    return parts;
  }

  private void onReplies(RouteTable routes, List<Part> parts, List<Reply> replies) {
    listing.resume();
    List<Reply> results = new ArrayList<>();
    boolean haveSlotsMoved = false;
    for (int i = 0; i < parts.size(); i++) {
      Part part = parts.get(i);
      if (!(replies.get(i) instanceof Reply.Array stamped)) {
        onError(routes, replies.get(i));
        return;
      }
      if (part.role != Role.STAMPS) {
        results.add(stamped.elements().getLast());
      }
      if (part.role != Role.WEIGHS) {
        ListingStamp stamp = ListingStamp.of(stamped.elements().getFirst());
        haveSlotsMoved |= part.role == Role.LISTS && !stamp.served().equals(part.shard.slotSet());
        listing.add(part.shard.id(), stamp);
      }
    }
    if (results.isEmpty()) {
      done.accept(ErrorReplies.CLUSTER_DOWN);
    } else if (haveSlotsMoved) {
      repeat(ShardFanOut.MOVE_NANOS);
    } else if (listing.endAttempt()) {
      done.accept(ShardReplies.merge(merge, results, request.arguments()));
    } else if (++failedChecks <= MIN_REPETITIONS && !session.isClosed()) {
      dropReplies();
      session.connection().loop().schedule(this::attempt, listing.backoffNanos());
    } else {
      repeat(listing.backoffNanos());
    }
  }

  private void onError(RouteTable routes, Reply error) {
    if (ShardFanOut.haveSlotsMoved(session, routes)) {
      repeat(0);
    } else {
      done.accept(error);
    }
  }

  private void repeat(long delayNanos) {
    dropReplies();
    ShardFanOut.repeat(session, request, delayNanos, this::attempt, done);
  }

  private void dropReplies() {
    session.flow().written(request);
  }
}
