package io.flotilla.chaos.amplification;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;

/** The ports at which a test's clients connect, and the database that they use. */
interface Entrance {
  /** The port for clients that need only one, such as blocked clients. */
  InetSocketAddress address();

  /** The database that clients select. */
  int database();

  /** Returns a command as these clients send it. */
  default List<String> adapt(List<String> command) {
    return command;
  }

  /** Replaces all keys with those that the commands create. */
  void load(List<List<String>> commands);

  /** Pipelines requests at each port at once, and returns a successful outcome if there is one. */
  Outcome send(List<List<String>> requests) throws IOException;
}
