package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node that was down while users changed. */
@Tag("cluster")
final class RestartedUsersTest {
  @Test
  void servesNoDataUntilItsUsersAreCurrent(@TempDir Path directory) throws Exception {
    try (NodesInProcess nodes =
        new NodesInProcess(directory, 3)
            .with("cluster.shards", "1")
            .with("client.leader-wait-millis", "200")) {
      nodes.startAll();
      change(nodes, "ACL SETUSER former on >secret ~* &* +@all", "OK");
      change(nodes, "ACL SETUSER shop on >old ~* &* +@all", "OK");
      nodes.stop("n3");
      change(nodes, "ACL DELUSER former", "UNCONFIRMED");
      change(nodes, "ACL SETUSER shop resetpass >new", "UNCONFIRMED");
      nodes.stop("n1");
      nodes.stop("n2");

      Future<RunningNode> starting = nodes.startAsync("n3", nodes.names());
      await()
          .ignoreExceptions()
          .untilAsserted(() -> new RespClient(nodes.port("n3", "client")).close());
      try (RespClient former = new RespClient(nodes.port("n3", "client"));
          RespClient shop = new RespClient(nodes.port("n3", "client"))) {
        former.expect("AUTH former secret", "OK").expect("READONLY", "OK");
        shop.expect("AUTH shop old", "OK").expect("PING", "PONG");
        assertThat(
                List.of("SUBSCRIBE news", "MONITOR", "KEYS *", "ACL LIST", "SYNC", "SLOWLOG GET"))
            .allSatisfy(command -> assertThat(former.call(command)).contains("LOADING"));
        former.expect("MULTI", "OK");
        assertThat(former.call("KEYS *")).contains("LOADING");
        assertThat(former.call("EXEC")).contains("EXECABORT");
        assertThat(former.call("GET key")).containsAnyOf("LOADING", "CLUSTERDOWN");

        nodes.start(List.of("n1", "n2"), nodes.names());
        assertThat(former.isClosedByServer()).isTrue();
        assertThat(shop.isClosedByServer()).isTrue();
      }
      RunningNode restarted = starting.get();
      try (restarted) {
        await()
            .ignoreExceptions()
            .untilAsserted(() -> {
              try (RespClient client = new RespClient(nodes.port("n3", "client"))) {
                assertThat(client.call("AUTH former secret")).contains("WRONGPASS");
                client.expect("AUTH shop new", "OK");
                assertThat(client.call("ACL USERS")).contains("shop").doesNotContain("former");
              }
            });
        await().until(() -> restarted.notReadyReason().isEmpty());
      }
    }
  }

  private static void change(NodesInProcess nodes, String command, String reply) {
    await()
        .untilAsserted(() -> {
          try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
            assertThat(client.call(command)).contains(reply);
          }
        });
  }
}
