package io.flotilla.node.clusterwide;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.Pause;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.TestNode;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Two nodes whose clocks differ by an hour, and that exchange values only when a test says so. */
final class SharedValuesTest {
  private final TestNode slow = TestNode.leading(1);
  private final TestNode fast = TestNode.leading(1);
  private final RespClient atSlow = slow.connectPlain();
  private final RespClient atFast = fast.connectPlain();

  SharedValuesTest() {
    fast.wallMillis.addAndGet(3_600_000);
  }

  @AfterEach
  void close() {
    atSlow.close();
    atFast.close();
    slow.close();
    fast.close();
  }

  private void pause(String arguments) {
    atSlow.expect(
        "CLIENT PAUSE " + arguments,
        "(error) UNCONFIRMED the pause has begun; node n7001, n7002 has not confirmed it and may"
            + " still write");
  }

  private void exchange() {
    fast.shared.merge(fast.context, slow.shared.encode(slow.context));
    slow.shared.merge(slow.context, fast.shared.encode(fast.context));
  }

  @Test
  void concurrentChangesConvergeAndLaterChangeWins() {
    atFast.expect("CONFIG SET maxclients 100", "OK");
    atSlow.expect("CONFIG SET maxclients 200 slowlog-max-len 7", "OK");
    exchange();
    assertThat(slow.context.settings()).isEqualTo(fast.context.settings());

    atSlow.expect("CONFIG SET maxclients 300", "OK");
    exchange();
    assertThat(fast.context.settings().maxClients()).isEqualTo(300);
  }

  @Test
  void missedChangeOfOneClientClassArrivesWithTheNext() {
    for (String limit : List.of("normal 9000000 0 0", "pubsub 1 2 3")) {
      atSlow.raw("CONFIG SET client-output-buffer-limit \"" + limit + "\"\r\n");
      atSlow.expectNext("OK");
    }
    exchange();
    assertThat(atFast.call("CONFIG GET client-output*")).contains("normal 9000000", "pubsub 1 2 3");
  }

  @Test
  void lateNodePausesForTheRemainingTime() {
    pause("1000 WRITE");
    slow.wallMillis.addAndGet(400);
    exchange();
    assertThat(fast.context.clients().pause())
        .isEqualTo(new Pause(fast.wallMillis.get() + 600, false));

    atSlow.expect("CLIENT UNPAUSE", "OK");
    pause("50");
    exchange();
    assertThat(fast.context.clients().pause())
        .isEqualTo(new Pause(fast.wallMillis.get() + 50, true));
  }

  @Test
  void operatorCanLogInAndEndAPauseOfAllCommands() {
    atFast.expect("CONFIG SET requirepass secret", "OK");
    pause("86400000 ALL");
    exchange();
    try (RespClient operator = fast.connectPlain()) {
      operator.expect("AUTH secret", "OK").expect("CLIENT UNPAUSE", "OK");
    }
    exchange();
    atSlow.expect("PING", "PONG");
  }

  @Test
  void unusableValuesAreRejectedOrIgnored() {
    assertThat(atSlow.call("CONFIG SET masteruser " + "x".repeat(9000))).contains("at most 8192");
    slow.shared.put(slow.context, "config/of-a-newer-version", "1");
    slow.shared.put(slow.context, "config/maxclients", "unlimited");
    atSlow.expect("CONFIG SET timeout 9000", "OK");
    exchange();
    assertThat(fast.context.settings())
        .isEqualTo(SessionSettings.DEFAULTS.withTimeoutSeconds(9000));
  }
}
