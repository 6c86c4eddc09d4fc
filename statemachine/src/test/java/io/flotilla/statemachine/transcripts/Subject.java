package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** Target that a transcript runs against: a bare state machine, a node or a real Redis. */
public interface Subject {
  /** Executes one command, with its name as the first argument. */
  Reply execute(byte[][] argv);

  /** Advances time. */
  void advance(long millis);

  /** Deletes all keys. */
  void reset();

  /** Turns the recording of keyspace notifications ({@link #events}) on or off. */
  void listen(boolean on);

  /**
   * Returns the keyspace notifications since the last call, in order, each as {@code event key}.
   */
  List<String> events();

  /** Converts a reply to the form that this subject can return; for example, RESP2 has no maps. */
  default Reply asReceived(Reply logical) {
    return logical;
  }
}
