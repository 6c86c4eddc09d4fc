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
 * Queue of invalidation messages for one client or its redirect target. All messages that
 * accumulate while the target's loop is busy cost one task and one flush.
 *
 * <p>Thread-safe.
 */
final class Invalidations {
  /** Queue limit; beyond it, the messages are replaced by one that invalidates everything. */
  private static final int MAX_PENDING = 1 << 16;

  private static final Reply INVALIDATE = Reply.bulk("invalidate");
  private static final Reply MESSAGE = Reply.bulk("message");
  private static final Reply CHANNEL = Reply.bulk("__redis__:invalidate");

  private final Session owner;
  private final long redirect;
  private List<Reply> pending = new ArrayList<>();
  private volatile boolean broken;

  Invalidations(Session owner, long redirect) {
    this.owner = owner;
    this.redirect = redirect;
  }

  /** Whether an invalidation could not be sent because the redirect target is gone. */
  boolean isBroken() {
    return broken;
  }

  void invalidate(Collection<String> keys) {
    add(Reply.array(keys.stream().<Reply>map(key -> Reply.bulk(Ascii.bytes(key))).toList()));
  }

  void invalidateAll() {
    add(Reply.NIL);
  }

  private synchronized void add(Reply keys) {
    if (pending.size() == MAX_PENDING) {
      pending.clear();
      pending.add(Reply.NIL);
    }
    pending.add(keys);
    if (pending.size() == 1) {
      Session target = redirect == 0 ? owner : owner.context().clients().find(redirect);
      (target == null ? owner : target).connection().loop().execute(() -> send(target));
    }
  }

  private synchronized List<Reply> drain() {
    List<Reply> taken = pending;
    pending = new ArrayList<>();
    return taken;
  }

  /**
   * RESP2 has no pushes, so a RESP2 target receives invalidations only if it is a subscriber named
   * with REDIRECT.
   */
  private void send(@Nullable Session target) {
    List<Reply> all = drain();
    if (target == null || target.isClosing()) {
      broken = true;
      owner.connection().loop().execute(this::notifyBrokenRedirect);
      return;
    }
    for (Reply keys : all) {
      if (target.client().protocol() == Protocol.RESP3) {
        target.queuePush(new Reply.Push(List.of(INVALIDATE, keys)));
      } else if (redirect != 0 && target.client().type() == ClientType.PUBSUB) {
        target.queuePush(new Reply.Push(List.of(MESSAGE, CHANNEL, keys)));
      }
    }
    target.flushPushes();
  }

  private void notifyBrokenRedirect() {
    if (owner.client().protocol() == Protocol.RESP3) {
      owner.push(
          new Reply.Push(List.of(Reply.bulk("tracking-redir-broken"), Reply.integer(redirect))));
    }
  }
}
