package io.flotilla.node.session;

import io.flotilla.node.admin.AdminException.Kind;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.proposal.Failure;
import io.flotilla.node.proposal.ReplyRoom;
import io.flotilla.node.proposal.Request;
import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A request on its way to a shard: what becomes of it is told to {@link #fill}, in the client's
 * words.
 */
abstract class ShardRequest extends Request {
  /** Of a request without a key: it is bound to its shard, so nobody else can be named. */
  static final int NO_SLOT = -1;

  final Session session;

  /** Another one once the request has followed its slot. */
  Shard shard;

  /** The slot of its keys, or {@link #NO_SLOT}. */
  final int slot;

  /** Whether it is a blocking command. */
  boolean blocking;

  private final boolean usesKeys;

  /** What its scripts were denied; handed over with the reply. */
  private @Nullable List<Denial> denials;

  /** Whether the shard has told the size of the reply. */
  private boolean measured;

  ShardRequest(Session session, Shard shard, int slot, Kind kind, Command command, byte[][] argv) {
    super(kind, command, argv, command.runsScript() ? session.rights() : Rights.ALL);
    this.session = session;
    this.shard = shard;
    this.slot = slot;
    this.usesKeys = !session.client().isNoTouch();
  }

  ShardRequest(Session session, Shard shard, int slot, Item.Transaction transaction) {
    super(transaction);
    this.session = session;
    this.shard = shard;
    this.slot = slot;
    this.usesKeys = !session.client().isNoTouch();
  }

  /** Whether it holds versions that only the shard which told them can compare. */
  boolean watches() {
    return false;
  }

  /** Takes the reply, once. */
  abstract void fill(Reply reply);

  /** The request in the line of replies that it is for; null where that is alone in the line. */
  abstract @Nullable ClientRequest place();

  /** Whether the reply is there. */
  abstract boolean isFilled();

  /** What the client has asked: this, or more. */
  abstract ClientRequest whole();

  @Override
  protected final long clientId() {
    return session.id();
  }

  @Override
  protected final boolean usesKeys() {
    return usesKeys;
  }

  @Override
  protected final boolean isCached() {
    return whole().isCached();
  }

  @Override
  protected final void begun() {
    whole().partlyAnswered();
  }

  @Override
  protected final ReplyRoom room() {
    return session.flow().room(whole());
  }

  @Override
  protected final void whenRoom(Runnable task) {
    session.flow().whenRoom(this, task);
  }

  @Override
  protected final void made(long replyBytes) {
    measured = true;
    session.flow().made(whole(), replyBytes);
  }

  @Override
  protected final void denied(List<Denial> inScripts) {
    denials = inScripts;
  }

  @Override
  protected final void answered(Reply reply) {
    if (denials != null) {
      session.front().book().logins().deniedInScripts(session, denials);
    }
    if (reply instanceof Reply.Elsewhere elsewhere) {
      failed(new Failure.NotOwned(elsewhere.slot()));
      return;
    }
    if (!measured && !(reply instanceof Reply.Simple) && !session.line().isFirst(whole())) {
      made(ReplySize.of(reply));
    }
    fill(reply);
  }

  @Override
  protected final void failed(Failure failure) {
    session.shards().failed(this, failure);
  }
}
