package io.flotilla.node.tracking;

import io.flotilla.node.resp.Protocol;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The way of invalidations to one client, or to the connection that it has named for them. All that
 * gather while that connection's loop is busy cost one task and one flush.
 *
 * <p>Any thread.
 */
final class Invalidations {
  /** More messages than these do not wait for a loop: the client is told to forget all instead. */
  private static final int MOST_WAITING = 1 << 16;

  private static final Reply INVALIDATE = Reply.bulk("invalidate");
  private static final Reply MESSAGE = Reply.bulk("message");
  private static final Reply CHANNEL = Reply.bulk("__redis__:invalidate");

  private final Session owner;
  private final long redirect;
  private List<Reply> waiting = new ArrayList<>();
  private volatile boolean broken;

  Invalidations(Session owner, long redirect) {
    this.owner = owner;
    this.redirect = redirect;
  }

  /** Whether something could not be told, since the connection named for it is gone. */
  boolean isBroken() {
    return broken;
  }

  void of(Collection<String> keys) {
    add(Reply.array(keys.stream().<Reply>map(key -> Reply.bulk(Ascii.bytes(key))).toList()));
  }

  void ofAll() {
    add(Reply.NIL);
  }

  private synchronized void add(Reply keys) {
    if (waiting.size() == MOST_WAITING) {
      waiting.clear();
      waiting.add(Reply.NIL);
    }
    waiting.add(keys);
    if (waiting.size() == 1) {
      Session target = redirect == 0 ? owner : owner.front().clients().find(redirect);
      (target == null ? owner : target).connection().loop().execute(() -> send(target));
    }
  }

  private synchronized List<Reply> take() {
    List<Reply> taken = waiting;
    waiting = new ArrayList<>();
    return taken;
  }

  /** RESP2 has no pushes: there only a subscriber that was named for it can be told. */
  private void send(@Nullable Session target) {
    List<Reply> all = take();
    if (target == null || target.isLeaving()) {
      broken = true;
      owner.connection().loop().execute(this::tellBroken);
      return;
    }
    for (Reply keys : all) {
      if (target.client().protocol() == Protocol.RESP3) {
        target.pushMore(new Reply.Push(List.of(INVALIDATE, keys)));
      } else if (redirect != 0 && target.client().type() == ClientType.PUBSUB) {
        target.pushMore(new Reply.Push(List.of(MESSAGE, CHANNEL, keys)));
      }
    }
    target.flushPushes();
  }

  private void tellBroken() {
    if (owner.client().protocol() == Protocol.RESP3) {
      owner.push(
          new Reply.Push(List.of(Reply.bulk("tracking-redir-broken"), Reply.integer(redirect))));
    }
  }
}
