package io.flotilla.cli.follow;

/** An action for SIGINT and SIGTERM during one step of a command. */
record ShutdownHook(Thread thread) {
  static ShutdownHook add(String name, Runnable action) {
    ShutdownHook hook = new ShutdownHook(new Thread(action, name));
    Runtime.getRuntime().addShutdownHook(hook.thread);
    return hook;
  }

  void remove() {
    try {
      Runtime.getRuntime().removeShutdownHook(thread);
    } catch (IllegalStateException ignored) {
      // The signal has arrived, so the action is running.
    }
  }
}
