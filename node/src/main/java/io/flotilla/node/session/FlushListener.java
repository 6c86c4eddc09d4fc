package io.flotilla.node.session;

/** A feature whose state ends with the keys of database 0. It does not see flushes by scripts. */
@FunctionalInterface
public interface FlushListener {
  /**
   * Called on the connection's loop after FLUSHALL, or FLUSHDB in database 0, has succeeded.
   *
   * @param callback receives the command's reply, on that loop
   */
  void onFlushed(Session session, NodeCommand.ReplyCallback callback);
}
