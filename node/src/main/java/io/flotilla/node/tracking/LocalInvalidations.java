package io.flotilla.node.tracking;

import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.Collection;
import java.util.List;

/** Sends a client's invalidations to itself or to another client of its node. Thread-safe. */
final class LocalInvalidations implements Invalidations {
  private final InvalidationInbox owner;
  private final InvalidationInbox target;
  private final long redirect;
  private final boolean fromLeaders;
  private volatile boolean broken;

  LocalInvalidations(Session owner, Session target, long redirect) {
    this.owner = InvalidationInbox.of(owner);
    this.target = InvalidationInbox.of(target);
    this.redirect = redirect;
    this.fromLeaders = owner.isPlain();
    count(1);
  }

  @Override
  public void invalidate(Collection<String> keys) {
    if (target.isOpen()) {
      target.invalidate(keys.stream().map(Ascii::bytes).toList(), redirect != 0);
    } else if (redirect != 0) {
      broken = true;
      owner.reportBroken(redirect);
    }
  }

  @Override
  public void invalidateAll() {
    invalidate(List.of());
  }

  @Override
  public boolean isBroken() {
    return broken;
  }

  @Override
  public void close() {
    count(-1);
  }

  private void count(int change) {
    if (fromLeaders) {
      owner.countLeaderSources(change);
      target.countLeaderSources(change);
    }
  }
}
