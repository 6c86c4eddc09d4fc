package io.flotilla.node;

import java.io.IOException;
import java.net.ServerSocket;

/** Ports for tests of all packages, by {@link FreePort}. */
public final class TestPorts {
  /** Of two JVMs that run tests side by side, one takes the even ports and one the odd. */
  private static final int PARITY = Integer.getInteger("tests.fork", 0) % 2;

  private TestPorts() {}

  /** A port that was free a moment ago. */
  public static int one() throws IOException {
    try (ServerSocket socket = FreePort.hold(port -> port % 2 == PARITY)) {
      return socket.getLocalPort();
    }
  }
}
