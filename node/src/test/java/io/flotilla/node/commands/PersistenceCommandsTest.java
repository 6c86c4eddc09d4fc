package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.command.FeatureLevel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The replies are those of Redis 8.8, apart from the causes of failures. */
final class PersistenceCommandsTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  @Test
  void lastSaveChangesOnlyWhenASaveHasFinished() {
    Semaphore finish = new Semaphore(0);
    node.save = finish::acquireUninterruptibly;
    node.wallMillis.addAndGet(5_000);

    client.expect("BGSAVE", "Background saving started").expect("LASTSAVE", "1700000000");
    client.expect("BGSAVE SCHEDULE", "(error) ERR Background save already in progress");
    client.expect("SAVE", "(error) ERR Background save already in progress");
    assertThat(client.call("INFO persistence")).contains("rdb_bgsave_in_progress:1");
    finish.release();

    await().until(() -> client.call("LASTSAVE").equals("1700000005"));
    assertThat(client.call("INFO persistence"))
        .contains("rdb_bgsave_in_progress:0", "rdb_last_save_time:1700000005");
    client.expect("BGSAVE NOW", "(error) ERR syntax error");
    finish.release();
    client
        .expect("MULTI", "OK")
        .expect("BGSAVE", "QUEUED")
        .expect("EXEC", "[Background saving scheduled]");
  }

  @Test
  void failedSaveIsReportedAndDoesNotPreventShutdown() {
    node.save =
        () -> {
          throw new IOException("no space");
        };
    node.wallMillis.addAndGet(5_000);

    client.expect("SAVE", "(error) ERR saving failed: no space").expect("LASTSAVE", "1700000000");
    client.expect("SHUTDOWN SAVE NOSAVE", "(error) ERR syntax error");
    client.expect("SHUTDOWN ABORT NOW", "(error) ERR syntax error");
    assertThat(client.call("INFO persistence"))
        .contains("rdb_last_bgsave_status:err", "rdb_saves_consecutive_failures:1");
    assertThat(node.shutDown).isFalse();

    client.pipeline("SHUTDOWN SAVE");
    assertThat(client.isClosedByServer()).isTrue();
    assertThat(node.shutDown).isTrue();
  }

  @Test
  void lastSaveDoesNotAgeWhereNobodySaves() {
    node.wallMillis.addAndGet(5_000);
    assertThat(client.call("INFO persistence")).contains("rdb_last_save_time:1700000005");
    client.expect("SAVE", "OK");
    node.wallMillis.addAndGet(2_000);
    assertThat(client.call("INFO persistence")).contains("rdb_last_save_time:1700000005");

    node.featureLevel = FeatureLevel.OPERATOR_TOOLS - 1;
    node.publish(1);
    client.expect("LASTSAVE", "1700000007");
  }

  @Test
  void belowLevel4TheErrorNamesTheRemedy() {
    node.featureLevel = FeatureLevel.OPERATOR_TOOLS - 1;
    node.publish(1);

    for (String command : List.of("SAVE", "SYNC", "REPLICAOF NO ONE", "CLUSTER SAVECONFIG")) {
      assertThat(client.call(command)).contains("flotilla upgrade finalize");
    }
  }

  @Test
  void infoCountsWatchingClientsAndDistinctKeys() {
    try (RespClient other = node.connect()) {
      client.expect("WATCH {a}1 {a}1", "OK");
      other.expect("WATCH {a}1 {a}2 {a}3", "OK");
      assertThat(client.call("INFO clients"))
          .contains("watching_clients:2\r\ntotal_watched_keys:3\r");
    }
    await()
        .until(() ->
            client.call("INFO clients").contains("watching_clients:1\r\ntotal_watched_keys:1\r"));
  }
}
