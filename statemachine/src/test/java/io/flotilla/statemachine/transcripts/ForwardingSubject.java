package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** A subject that forwards every call to another one, for subclasses to override. */
abstract class ForwardingSubject implements Subject {
  private final Subject delegate;

  ForwardingSubject(Subject delegate) {
    this.delegate = delegate;
  }

  @Override
  public Reply execute(byte[][] argv) {
    return delegate.execute(argv);
  }

  @Override
  public void advance(long millis) {
    delegate.advance(millis);
  }

  @Override
  public void reset() {
    delegate.reset();
  }

  @Override
  public void listen(boolean on) {
    delegate.listen(on);
  }

  @Override
  public List<String> events() {
    return delegate.events();
  }

  @Override
  public Reply asReceived(Reply meant) {
    return delegate.asReceived(meant);
  }
}
