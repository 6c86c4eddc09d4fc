package io.flotilla.node.session;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.transactions.Stamping;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A session's request to a shard. Its outcome is converted to a client reply and passed to {@link
 * #complete}.
 */
abstract class ShardRequest extends Request {
  /** The slot of a keyless request, which is bound to its shard and cannot be redirected. */
  static final int NO_SLOT = -1;

  final Session session;

  /** Changes when the request follows its slot to another shard. */
  Shard shard;

  /** The slot of its keys, or {@link #NO_SLOT}. */
  final int slot;

  /** Whether it is a blocking command. */
  boolean blocking;

  /** The slots to which a SCAN is restricted; null for other requests. */
  ClusterView.@Nullable SlotRange scanSlots;

  /** See {@link Request#stamping}. */
  Stamping stamping = Stamping.NONE;

  /** Whether it goes to its shard's leader on any node, even from the cluster port. */
  boolean needsForwarding;

  /** For each key that it watches, the shard that issued the version. */
  List<ShardId> watchedShards = List.of();

  /** Whether it is part of a {@link SplitWatch}, which need not come from a WATCH command. */
  boolean readsVersions;

  /** The start of its wait among the {@link ParkedRequests}; null if it has not been parked. */
  @Nullable Long firstRejectedNanos;

  private final boolean usesKeys;

  /** The calls denied to its scripts; reported with the reply. */
  private @Nullable List<Denial> denials;

  private @Nullable Set<String> auditedCalls;

  /** Whether the shard has reported the size of the reply. */
  private boolean measured;

  ShardRequest(Session session, Shard shard, int slot, Kind kind, Command command, byte[][] argv) {
    super(
        kind,
        command,
        argv,
        session.shards().needsPermissions(command) ? session.permissions() : Permissions.ALL);
    this.session = session;
    this.shard = shard;
    this.slot = slot;
    this.usesKeys = !session.client().isNoTouch();
  }

  ShardRequest(Session session, Shard shard, int slot, BatchItem.Transaction transaction) {
    super(transaction);
    this.session = session;
    this.shard = shard;
    this.slot = slot;
    this.usesKeys = !session.client().isNoTouch();
  }

  /** Whether it carries WATCH versions, which only the shard that issued them can compare. */
  final boolean watches() {
    return !watchedShards.isEmpty();
  }

  /** Receives the reply, once. */
  abstract void complete(Reply reply);

  /** Its entry in the reply queue; null if that is the only entry. */
  abstract @Nullable ClientRequest queueEntry();

  /** The client request that this is all or part of. */
  abstract ClientRequest clientRequest();

  @Override
  protected final long clientId() {
    return session.id();
  }

  @Override
  protected final Stamping stamping() {
    return stamping;
  }

  @Override
  protected final boolean scansBeyond(SlotSet served) {
    return scanSlots != null && served.nextAbsent(scanSlots.first()) <= scanSlots.last();
  }

  @Override
  protected final boolean usesKeys() {
    return usesKeys;
  }

  @Override
  protected final boolean isCached() {
    return clientRequest().isCached();
  }

  @Override
  protected final void orderPushesAfterReply() {
    clientRequest().replyStarted();
  }

  @Override
  protected final ReplyCapacity replyCapacity() {
    return session.flow().capacity(clientRequest());
  }

  @Override
  protected final boolean isAbandoned() {
    return session.hasGivenUp();
  }

  @Override
  protected final void whenCapacityAvailable(Runnable task) {
    session.flow().whenCapacityAvailable(this, task);
  }

  @Override
  protected final void onReplyBuilt(Reply value, long replyBytes) {
    measured = true;
    session.flow().onReplyBuilt(clientRequest(), value, replyBytes);
  }

  @Override
  protected final void denied(List<Denial> inScripts) {
    denials = inScripts;
  }

  @Override
  protected final void onScriptCalled(Command command) {
    if (session.context().registry().entry(command).isAudited()) {
      auditedCalls = auditedCalls == null ? new TreeSet<>() : auditedCalls;
      auditedCalls.add(command.fullName());
    }
  }

  @Override
  protected final void onReply(Reply reply) {
    if (auditedCalls != null) {
      auditedCalls.forEach(name -> CommandAudit.recordScriptCall(session, name));
      auditedCalls = null;
    }
    if (denials != null) {
      session.context().registry().authenticator().deniedInScripts(session, denials);
    }
    if (reply instanceof Reply.Elsewhere elsewhere) {
      failed(new Failure.NotOwned(elsewhere.slot()));
      return;
    }
    // A whole reply at the head of the queue is written at once. A part waits for the others.
    boolean isPart = this instanceof SubRequest && !readsVersions;
    if (!measured
        && !(reply instanceof Reply.Simple)
        && (isPart || !session.replyQueue().isFirst(clientRequest()))) {
      onReplyBuilt(reply, ReplySize.of(reply));
    }
    complete(reply);
  }

  @Override
  protected final void failed(Failure failure) {
    session.shards().failed(this, failure);
  }
}
