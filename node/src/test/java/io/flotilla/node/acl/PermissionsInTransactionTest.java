package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A change of user or rules inside MULTI applies to the commands after it, as in Redis 7.0. */
final class PermissionsInTransactionTest {
  private static final String DENIED =
      "(error) NOPERM ACLs rules changed between the moment the transaction was accumulated and the"
          + " EXEC call. This command is no longer allowed for the following reason: no permission"
          + " to ";
  private static final String KEY = DENIED + "touch the specified keys";
  private static final String COMMAND = DENIED + "execute the command or subcommand";
  private static final String SCRIPT = "EVAL return(redis.call('get','{a}no')) 1 {a}ok";

  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @BeforeEach
  void createUsers() {
    client
        .expect("ACL SETUSER limited on >p +@all ~{a}ok", "OK")
        .expect("ACL SETUSER me on >p +@all ~*", "OK")
        .expect("AUTH me p", "OK");
  }

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  private String exec(String... commands) {
    client.expect("MULTI", "OK");
    for (String command : commands) {
      client.expect(command, "QUEUED");
    }
    return client.call("EXEC");
  }

  @Test
  void sortPatternsNeedEveryKeyAtTheClusterPort() {
    String denied = "(error) ERR GET option of SORT denied due to insufficient ACL permissions.";
    client.expect("RPUSH {a}ok no", "1").expect("SET {a}no secret", "OK");
    client.expect("SORT {a}ok ALPHA GET {a}*", "[\"secret\"]");

    assertThat(exec("AUTH limited p", "SORT {a}ok ALPHA GET {a}*"))
        .isEqualTo("[OK, " + denied + "]");
    client.expect("SORT {a}ok ALPHA GET {a}*", denied);
    client.expect("SORT_RO {a}ok ALPHA GET {a}*", denied);
  }

  @Test
  void authAppliesFromItsPosition() {
    assertThat(
            exec(
                "INCR {a}no",
                "AUTH limited p",
                "INCR {a}no",
                "GET {a}ok",
                "AUTH me p",
                "INCR {a}no"))
        .isEqualTo("[1, OK, " + KEY + ", nil, OK, 2]");
  }

  @Test
  void helloAuthAppliesOnlyIfItSucceeds() {
    assertThat(exec("HELLO 2 AUTH limited wrong", "HELLO 9 AUTH limited p", "GET {a}no"))
        .endsWith(", nil]");
    assertThat(exec("HELLO 2 AUTH limited p", "GET {a}no")).endsWith(KEY + "]");
  }

  @Test
  void ruleChangesApplyFromTheirPosition() {
    assertThat(
            exec(
                "ACL SETUSER me -get -ping",
                "GET k",
                "PING",
                "ACL SETUSER me +get +ping",
                "GET k",
                "PING"))
        .isEqualTo("[OK, " + COMMAND + ", " + COMMAND + ", OK, nil, PONG]");
    assertThat(exec("ACL SETUSER me -get nonsense", "GET k")).endsWith(", nil]");
  }

  @Test
  void newUserAndPasswordCanBeUsedAtOnce() {
    assertThat(
            exec(
                "ACL SETUSER new on >p +@all",
                "CONFIG SET requirepass secret",
                "AUTH new p",
                "GET k",
                "AUTH secret",
                "GET k",
                "ACL WHOAMI"))
        .isEqualTo("[OK, OK, OK, " + KEY + ", OK, nil, \"default\"]");
  }

  @Test
  void deletedUserWritesNothing() {
    assertThat(exec("ACL DELUSER me", "SET k 1")).isEqualTo("[1, " + COMMAND + "]");
    try (RespClient other = node.connect()) {
      other.expect("GET k", "nil");
    }
  }

  @Test
  void scriptRunsWithThePermissionsAtItsPosition() {
    assertThat(exec("AUTH limited p", SCRIPT, "AUTH me p")).contains("ACL failure in script");
    assertThat(exec(SCRIPT, "AUTH limited p", SCRIPT))
        .startsWith("[nil, OK, (error) NOPERM the script was not run");
  }

  @Test
  void commandPipelinedAfterExecSeesTheChange() {
    node.shards.getFirst().hold();
    client.pipeline("MULTI", "SET {a}ok 1", "AUTH limited p", "EXEC", "GET {a}no");
    await().until(() -> node.shards.getFirst().held() >= 1);
    node.shards.getFirst().releaseAll();
    client
        .expectNext("OK")
        .expectNext("QUEUED")
        .expectNext("QUEUED")
        .expectNext("[OK, OK]")
        .expectNext("(error) NOPERM No permissions to access a key");
  }
}
