package io.flotilla.node.session;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Redis has a limit for each class of clients, and CONFIG SET changes those that it names. */
class OutputLimitsTest {
  private static void set(RespClient client, String limits) {
    client.raw(
        "*4\r\n$6\r\nCONFIG\r\n$3\r\nSET\r\n$26\r\nclient-output-buffer-limit\r\n$"
            + limits.length()
            + "\r\n"
            + limits
            + "\r\n");
  }

  /** The socket buffer would accept the whole reply, so no later check would find it. */
  @Test
  void noPartOfAReplyAboveTheHardLimitIsSent() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      set(client, "normal 10000 0 0");
      client.expectNext("OK").call("SETRANGE k 20000 x");
      client.pipeline("GET k");
      assertThat(client.readToEnd()).isEmpty();
    }
  }

  @Test
  void eachClientClassHasItsOwnLimit() {
    String name = "\"client-output-buffer-limit\", ";
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      client.expect(
          "CONFIG GET client-output-buffer-limit",
          "[" + name + "\"normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60\"]");
      set(client, "pubsub 1mb 0 5 replica 0 0 0");
      client.expectNext("OK");
      client.expect(
          "CONFIG GET client-output-buffer-limit",
          "[" + name + "\"normal 0 0 0 slave 0 0 0 pubsub 1048576 0 5\"]");
      set(client, "master 0 0 0");
      client.expectNext(
          "(error) ERR CONFIG SET failed (possibly related to argument 'client-output-buffer-limit')"
              + " - Invalid client class specified in buffer limit configuration.");
    }
  }
}
