package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.session.Clients;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.metadata.MetadataState;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * What a user may not do he cannot do: not directly, by a script, by a transaction, or by having
 * begun before.
 */
final class AccessRulesTest {
  private static final String NO_KEY = "(error) NOPERM No permissions to access a key";
  private static final String WRONG =
      "(error) WRONGPASS invalid username-password pair or user is disabled.";

  private final TestNode node = TestNode.leading(1);
  private final RespClient admin = node.connect();
  private final RespClient ada = node.connect();

  @AfterEach
  void close() {
    ada.close();
    admin.close();
    node.close();
  }

  private RespClient adaWith(String rules) {
    admin.expect("ACL SETUSER ada on >secret " + rules, "OK");
    return ada.expect("AUTH ada secret", "OK");
  }

  @Test
  void aUserLogsInByOneOfHisPasswordsWhileHeIsOn() {
    adaWith("+@all >second")
        .expect("ACL WHOAMI", "\"ada\"")
        .expect("AUTH ada second", "OK")
        .expect("AUTH ada third", WRONG)
        .expect("AUTH nobody secret", WRONG);
    assertThat(ada.call("CLIENT INFO")).contains("user=ada");
    admin
        .expect("ACL SETUSER ada <secret", "OK")
        .expect("AUTH ada secret", WRONG)
        .expect("ACL SETUSER ada off", "OK")
        .expect("AUTH ada second", WRONG);
    ada.expect("RESET", "RESET").expect("ACL WHOAMI", "\"default\"");
    assertThat(admin.call("INFO stats")).contains("acl_access_denied_auth:4");
  }

  @Test
  void oneSelectorMustAllowTheCommandWithAllItsKeys() {
    adaWith("+@string -incr %R~{a}r* %W~{a}w* (+mget ~{a}x)")
        .expect("GET {a}r", "nil")
        .expect("SET {a}w 1", "OK")
        .expect("SET {a}r 1", NO_KEY)
        .expect("SET {a}w 1 GET", NO_KEY)
        .expect("MGET {a}x", "[nil]")
        .expect("MGET {a}r {a}x", NO_KEY)
        .expect(
            "INCR {a}w", "(error) NOPERM User ada has no permissions to run the 'incr' command");
    admin.expect("ACL DRYRUN ada GET k", "\"User ada has no permissions to access the 'k' key\"");
    assertThat(admin.call("ACL LOG 1"))
        .contains("\"reason\", \"command\", \"context\", \"toplevel\", \"object\", \"incr\"");
    admin.expect("ACL LOG RESET", "OK").expect("ACL LOG", "[]");
  }

  @Test
  void aWrongRuleChangesNothing() {
    adaWith("+get");
    String before = admin.call("ACL LIST");
    admin
        .expect(
            "ACL SETUSER ada ~* +nosuch",
            "(error) ERR Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL")
        .expect("ACL LIST", before);
    ada.expect("GET k", NO_KEY);
  }

  @Test
  void aScriptHasTheRightsOfItsCallerOnEveryWay() {
    adaWith("+@all ~mine");
    String script = " return(redis.call('get','theirs')) ";
    for (String line :
        List.of("EVAL" + script + "0", "EVAL" + script + "1 mine", "EVAL_RO" + script + "1 mine")) {
      assertThat(ada.call(line)).contains("ACL failure in script: No permissions to access a key");
      assertThat(ada.expect("MULTI", "OK").expect(line, "QUEUED").call("EXEC"))
          .contains("ACL failure in script");
      admin.expect(line, "nil");
    }
    assertThat(ada.call("EVAL redis.call('publish','news','x') 0"))
        .contains("No permissions to access a channel");
    ada.expect(
        "EVAL return{redis.acl_check_cmd('get','mine'),redis.acl_check_cmd('get','theirs')} 0",
        "[1, nil]");
  }

  @Test
  void whatAScriptIsDeniedIsLoggedOnceThoughItIsCaught() {
    adaWith("+@all ~mine").expect("EVAL redis.acl_check_cmd('get','theirs') 0", "nil");
    admin.expect("ACL LOG", "[]");
    for (String command : List.of("EVAL", "EVAL_RO")) {
      String line = command + " redis.pcall('get','theirs') 1 mine";
      ada.expect(line, "nil").expect("MULTI", "OK").expect(line, "QUEUED").expect("EXEC", "[nil]");
    }
    assertThat(admin.call("ACL LOG"))
        .contains(
            "\"count\", 4, \"reason\", \"key\", \"context\", \"lua\", \"object\", \"theirs\"",
            "user=ada");
    ada.expect("EVAL " + "redis.pcall('get','theirs');".repeat(200) + " 0", "nil");
    assertThat(admin.call("INFO stats")).contains("acl_access_denied_key:132");
  }

  @Test
  void aQueuedCommandIsCheckedAgainAtExec() {
    adaWith("+@all ~*").expect("MULTI", "OK").expect("SET k 1", "QUEUED");
    admin.expect("ACL SETUSER ada -set", "OK");
    assertThat(ada.call("EXEC")).contains("NOPERM ACLs rules changed");
    admin.expect("GET k", "nil");
  }

  @Test
  void whoWaitsGetsNothingThatIsPushedAfterHisRightWasTaken() {
    adaWith("+@all ~*").pipeline("BLPOP jobs 0");
    await().until(() -> admin.call("INFO clients").contains("blocked_clients:1"));
    admin
        .expect("ACL SETUSER ada resetkeys", "OK")
        .expect("RPUSH jobs 1", "1")
        .expect("LLEN jobs", "1");
    ada.expectNext(NO_KEY);
  }

  @Test
  void aSubscriberIsClosedWithHisLastRightToTheChannel() {
    adaWith("+@all &news:*")
        .expect("PSUBSCRIBE news:a*", "(error) NOPERM No permissions to access a channel")
        .expect("SUBSCRIBE news:1", "[\"subscribe\", \"news:1\", 1]");
    admin.expect("ACL SETUSER ada resetchannels &news:1", "OK").expect("PUBLISH news:1 x", "1");
    ada.expectNext("[\"message\", \"news:1\", \"x\"]");
    admin.expect("ACL SETUSER ada resetchannels", "OK");
    assertThat(ada.readToEnd()).isEmpty();
  }

  @Test
  void connectionsEndWithTheirUser() {
    adaWith("+@all").expect("ACL DELUSER ada nobody", "1");
    assertThat(ada.readToEnd()).isEmpty();
    admin.expect("ACL USERS", "[\"default\"]").expect("ACL GETUSER ada", "nil");
  }

  @Test
  void aNodesPasswordCountsUntilTheClusterHasOne() {
    admin
        .expect("CONFIG SET requirepass first", "OK")
        .expect("ACL SETUSER default -flushall", "OK")
        .expect("CONFIG SET requirepass own", "OK")
        .expect("AUTH first", WRONG)
        .expect("ACL SETUSER default >next", "OK")
        .expect("AUTH own", "OK")
        .expect("AUTH next", "OK")
        .expect("ACL SETUSER default <own", "OK")
        .expect("AUTH own", WRONG);
    assertThat(admin.call("CONFIG SET requirepass other")).contains("use ACL SETUSER default");
  }

  @Test
  void aStrangerWhoReadsNoRepliesIsClosed() {
    admin.expect("CONFIG SET requirepass secret", "OK");
    try (RespClient stranger = node.connect()) {
      String flood = "GET k\r\n".repeat(100_000);
      await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> stranger.raw(flood))
                  .isInstanceOf(UncheckedIOException.class));
    }
  }

  @Test
  void aPasswordOfMigrateIsNoKeyword() {
    adaWith("+@all ~mine");
    admin.raw("ACL DRYRUN ada MIGRATE h 1 \"\" 0 1 AUTH2 KEYS secret KEYS mine\r\n");
    admin.expectNext("OK");
  }

  @Test
  void noPasswordStandsInTheSlowLog() {
    admin.expect("CONFIG SET slowlog-log-slower-than 0", "OK");
    adaWith("+@all").expect("CONFIG SET requirepass secret", "OK");
    assertThat(admin.call("SLOWLOG GET"))
        .contains("SETUSER", "AUTH", "requirepass")
        .doesNotContain("secret");
  }

  @Test
  void aSilentNodeIsNamedAndTheRuleIsKept() {
    node.cluster.users = () -> 0;
    // The same timeout also covers storing the rule, which must succeed.
    assertThatThrownBy(() -> users(Duration.ofSeconds(3)).set("ada", List.of("on")))
        .hasMessageContaining("The rule is stored, but not confirmed by node a");
    assertThat(node.cluster.metadata().getUsersCount()).isOne();
  }

  @Test
  void aFileIsTakenWholeOrNotAtAll() {
    String file = "# ours\r\nuser ada on >secret ~a:* +@all -replicaof (+get ~b)\r\n\r\n";
    assertThatThrownBy(() -> users(ClusterUsers.TIMEOUT).load(file + "user bob onn"))
        .hasMessageContaining("line 4: ");
    assertThatThrownBy(() -> users(ClusterUsers.TIMEOUT).load(file + "user " + "b".repeat(129)))
        .hasMessageContaining("too long");
    assertThat(node.cluster.metadata().getUsersCount()).isZero();
    assertThat(users(ClusterUsers.TIMEOUT).load(file)).containsExactly("ada");
    ada.expect("AUTH ada secret", "OK").expect("GET b", "nil").expect("SET b 1", NO_KEY);
  }

  /** A node that was cut off hears of both changes at once. */
  @Test
  void aConnectionOfADeletedUserDoesNotBecomeThatOfHisNamesake() {
    adaWith("+@all");
    LongSupplier following = node.cluster.users;
    node.cluster.users = () -> Long.MAX_VALUE;
    admin.expect("ACL DELUSER ada", "1");
    node.cluster.users = following;
    admin.expect("ACL SETUSER ada on >other +@all", "OK");
    assertThat(ada.readToEnd()).isEmpty();
  }

  @Test
  void aNodeThatJoinsKnowsNoUsersBeforeTheMetadataNameItAndConfirmsNoneThatItCouldNotKeep() {
    adaWith("+@all");
    MetadataState state = node.cluster.metadata();
    AtomicBoolean full = new AtomicBoolean(true);
    NodeUsers late =
        new NodeUsers(
            TestNode.A.hex(),
            MetadataState.getDefaultInstance(),
            kept -> {
              if (full.getAndSet(false)) {
                throw new IOException("the disk is full");
              }
            },
            Runnable::run);
    late.joinsLate();
    late.follow(state.toBuilder().clearNodes().build(), new Clients());
    assertThat(late.areUnknown()).isTrue();
    assertThat(late.obeyedVersion()).isZero();
    late.follow(state, new Clients());
    assertThat(late.areUnknown()).isFalse();
    assertThat(late.obeyedVersion()).isEqualTo(state.getVersion());
  }

  private ClusterUsers users(Duration timeout) {
    return new ClusterUsers(
        node.cluster, NodeCommands.names(node.front.book().table()), () -> "", timeout);
  }

  @Test
  void whatToolsAskIsAnswered() {
    assertThat(admin.call("ACL CAT transaction")).contains("\"multi\"").doesNotContain("\"get\"");
    assertThat(admin.call("ACL GENPASS 9")).matches("\"[0-9a-f]{3}\"");
    assertThat(admin.call("ACL HELP")).contains("SETUSER");
    assertThat(admin.expect("ACL SAVE", "OK").call("ACL LOAD")).contains("flotilla acl import");
  }
}
