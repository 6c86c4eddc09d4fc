package io.flotilla.testing.launch;

import io.flotilla.testing.TestPorts;
import java.util.Locale;

/** A listener of a node, with the distance from the client port that {@code flotilla up} uses. */
public enum Listener {
  CLIENT(0),
  RAFT(100),
  PEER(200),
  ADMIN(300),
  HTTP(400),
  PLAIN(TestPorts.PLAIN_OFFSET);

  final int offset;

  Listener(int offset) {
    this.offset = offset;
  }

  /** Returns the listener's name under {@code listen} and {@code advertise}. */
  String key() {
    return name().toLowerCase(Locale.ROOT);
  }
}
