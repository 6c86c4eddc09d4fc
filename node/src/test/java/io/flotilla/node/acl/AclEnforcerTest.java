package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.bytes.Ascii;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that a user cannot bypass its permissions: directly, in a script, in a transaction, or with
 * a command started earlier.
 */
final class AclEnforcerTest {
  private static final String NO_KEY = "(error) NOPERM No permissions to access a key";
  private static final String WRONGPASS =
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
  void enabledUserAuthenticatesWithAnyOfItsPasswords() {
    adaWith("+@all >second")
        .expect("ACL WHOAMI", "\"ada\"")
        .expect("AUTH ada second", "OK")
        .expect("AUTH ada third", WRONGPASS)
        .expect("AUTH nobody secret", WRONGPASS);
    assertThat(ada.call("CLIENT INFO")).contains("user=ada");
    admin
        .expect("ACL SETUSER ada <secret", "OK")
        .expect("AUTH ada secret", WRONGPASS)
        .expect("ACL SETUSER ada off", "OK")
        .expect("AUTH ada second", WRONGPASS);
    ada.expect("RESET", "RESET").expect("ACL WHOAMI", "\"default\"");
    assertThat(admin.call("INFO stats")).contains("acl_access_denied_auth:4");
  }

  @Test
  void singleSelectorMustAllowCommandAndAllKeys() {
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

  /** As in Redis, a comparison needs only write permission. */
  @Test
  void conditionalWritesCheckEveryKey() {
    adaWith("+@string %R~{a}r* %W~{a}w*")
        .expect("SET {a}w 1 IFNE 1", "OK")
        .expect("SET {a}w 2 IFEQ 1 GET", NO_KEY)
        .expect("SET {a}r 1 IFNE 1", NO_KEY)
        .expect("DIGEST {a}w", NO_KEY)
        .expect("INCREX {a}w", NO_KEY)
        .expect("DELEX {a}r IFEQ 1", NO_KEY)
        .expect("DELEX {a}w IFEQ 1", "1")
        .expect("MSETEX 2 {a}w1 value {a}w2 value EX 100", "1")
        .expect("MSETEX 2 {a}w1 {a}w2 {a}r {a}w2", NO_KEY);
  }

  @Test
  void invalidRuleChangesNothing() {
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
  void scriptRunsWithCallerPermissionsOnEveryPath() {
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
  void caughtScriptDenialIsLoggedOnce() {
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
  void execRechecksQueuedCommands() {
    adaWith("+@all ~*").expect("MULTI", "OK").expect("SET k 1", "QUEUED");
    admin.expect("ACL SETUSER ada -set", "OK");
    assertThat(ada.call("EXEC")).contains("NOPERM ACLs rules changed");
    admin.expect("GET k", "nil");
  }

  @Test
  void blockedClientIsNotServedAfterPermissionIsRevoked() {
    adaWith("+@all ~*").pipeline("BLPOP jobs 0");
    await().until(() -> admin.call("INFO clients").contains("blocked_clients:1"));
    admin
        .expect("ACL SETUSER ada resetkeys", "OK")
        .expect("RPUSH jobs 1", "1")
        .expect("LLEN jobs", "1");
    ada.expectNext(NO_KEY);
  }

  @Test
  void revokingChannelPermissionClosesSubscriber() {
    adaWith("+@all &news:*")
        .expect("PSUBSCRIBE news:a*", "(error) NOPERM No permissions to access a channel")
        .expect("SUBSCRIBE news:1", "[\"subscribe\", \"news:1\", 1]");
    admin.expect("ACL SETUSER ada resetchannels &news:1", "OK").expect("PUBLISH news:1 x", "1");
    ada.expectNext("[\"message\", \"news:1\", \"x\"]");
    admin.expect("ACL SETUSER ada resetchannels", "OK");
    assertThat(ada.readToEnd()).isEmpty();
  }

  @Test
  void deletingUserClosesItsConnections() {
    adaWith("+@all").expect("ACL DELUSER ada nobody", "1");
    assertThat(ada.readToEnd()).isEmpty();
    admin.expect("ACL USERS", "[\"default\"]").expect("ACL GETUSER ada", "nil");
  }

  @Test
  void unauthenticatedClientThatNeverReadsIsClosed() {
    admin.expect("CONFIG SET requirepass secret", "OK");
    try (RespClient unauthenticated = node.connect()) {
      String flood = "GET k\r\n".repeat(100_000);
      await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> unauthenticated.raw(flood))
                  .isInstanceOf(UncheckedIOException.class));
    }
  }

  @Test
  void migratePasswordIsNotParsedAsKeyword() {
    adaWith("+@all ~mine");
    admin.raw("ACL DRYRUN ada MIGRATE h 1 \"\" 0 1 AUTH2 KEYS secret KEYS mine\r\n");
    admin.expectNext("OK");
  }

  @Test
  void slowLogRedactsPasswords() {
    admin.expect("CONFIG SET slowlog-log-slower-than 0", "OK");
    adaWith("+@all").expect("CONFIG SET requirepass secret", "OK");
    assertThat(admin.call("SLOWLOG GET"))
        .contains("SETUSER", "AUTH", "requirepass")
        .doesNotContain("secret");
  }

  @Test
  void unconfirmedChangeIsCommittedAndNamesNode() {
    node.cluster.users = () -> 0;
    // The same timeout also covers storing the rule, which must succeed.
    assertThatThrownBy(() -> users(Duration.ofSeconds(3)).set("ada", List.of("on")))
        .hasMessageContaining("ACL change committed; node a has not confirmed it");
    assertThat(node.cluster.metadata().getUsersCount()).isOne();
  }

  @Test
  void roleInAclFileIsExplained() {
    assertThatThrownBy(
            () -> users(ClusterUsers.TIMEOUT).load("user ada on\nrole reader ~* +@read", false))
        .hasMessageContaining("line 2: Valkey's roles are not supported");
  }

  @Test
  void invalidAclFileImportsNothing() {
    String file = "# ours\r\nuser ada on >secret ~a:* +@all -replicaof (+get ~b)\r\n\r\n";
    assertThatThrownBy(() -> users(ClusterUsers.TIMEOUT).load(file + "user bob onn", false))
        .hasMessageContaining("line 4: ");
    assertThatThrownBy(
            () -> users(ClusterUsers.TIMEOUT).load(file + "user " + "b".repeat(129), false))
        .hasMessageContaining("too long");
    assertThat(node.cluster.metadata().getUsersCount()).isZero();
    assertThat(users(ClusterUsers.TIMEOUT).load(file, false).getUsersList()).containsExactly("ada");
    ada.expect("AUTH ada secret", "OK").expect("GET b", "nil").expect("SET b 1", NO_KEY);
  }

  @ParameterizedTest
  @CsvSource({
    ">ours, user default on nopass ~* &* +@all, true",
    ">ours, user default on >theirs ~* &* +@all, true",
    ">ours, user guest on nopass +get ~*, true",
    "off, user default on >theirs ~* &* +@all, true",
    "-@all, user default on nopass ~* &* +@all, true",
    ">ours, user default on >ours ~app:* +@read, false",
    ">ours, user default off, false",
    ">ours, user default off nopass ~* &* +@all, true",
    ">ours, user shop on >theirs ~* +@all, false",
    "on, user default on >theirs ~* &* +@all, false",
    "on, user guest on nopass +get ~*, false"
  })
  void importWeakensAuthenticationOnlyWithItsOption(String rule, String line, boolean isSkipped) {
    ClusterUsers users = users(ClusterUsers.TIMEOUT);
    users.set("default", List.of(rule));
    var before = node.cluster.metadata().getUsersList();

    assertThat(users.load(line, false).getSkippedUsersCount()).isEqualTo(isSkipped ? 1 : 0);
    assertThat(node.cluster.metadata().getUsersList().equals(before)).isEqualTo(isSkipped);
    assertThat(users.load(line, true).getUsersCount()).isOne();
  }

  @Test
  void importThatEndsProtectedModeAddsNoOpenUser() {
    String file = "user default on >secret ~* +@all\nuser guest on nopass ~* +@all";

    assertThat(users(ClusterUsers.TIMEOUT).load(file, false).getSkippedUsersList())
        .containsExactly("guest");
  }

  @Test
  void aclFileErrorQuotesTheWordAsTyped() {
    assertThatThrownBy(() -> users(ClusterUsers.TIMEOUT).load("user u on Zoë", false))
        .hasMessageContaining("'Zoë'");
  }

  @Test
  void aclListOutputFromTerminalIsImported() {
    String file =
        """
         9) "user ada on nopass ~a\\"b\\\\\\\\ +@all"
        10) "user zo\\xc3\\xab off -@all"
        """;
    assertThat(users(ClusterUsers.TIMEOUT).load(file, false).getUsersList())
        .containsExactly("ada", "zoë");
    ada.expect("AUTH ada any", "OK").expect("GET a\"b\\", "nil").expect("GET ab", NO_KEY);
  }

  @Test
  void clientInfoShowsTheBytesOfTheUserName() {
    String name = Ascii.text("ä".getBytes(StandardCharsets.UTF_8));
    admin.expect("ACL SETUSER " + name + " on nopass +@all", "OK");
    assertThat(ada.expect("AUTH " + name + " any", "OK").call("CLIENT INFO"))
        .contains(" user=" + name + " ");
  }

  /** A partitioned node receives both changes at once. */
  @Test
  void recreatedUserDoesNotInheritConnections() {
    adaWith("+@all");
    LongSupplier following = node.cluster.users;
    node.cluster.users = () -> Long.MAX_VALUE;
    admin.expect("ACL DELUSER ada", "1");
    node.cluster.users = following;
    admin.expect("ACL SETUSER ada on >other +@all", "OK");
    assertThat(ada.readToEnd()).isEmpty();
  }

  @Test
  void joiningNodeWaitsForMembershipAndConfirmsOnlyPersistedUsers() {
    adaWith("+@all");
    MetadataState state = node.cluster.metadata();
    AtomicBoolean full = new AtomicBoolean(true);
    LocalAclUsers late =
        new LocalAclUsers(
            TestNode.A.hex(),
            MetadataState.getDefaultInstance(),
            saved -> {
              if (full.getAndSet(false)) {
                throw new IOException("the disk is full");
              }
            },
            Runnable::run);
    late.markOutdated();
    late.follow(state, new ClientRegistry());
    assertThat(late.areOutdated()).isTrue();
    assertThat(late.enforcedVersion()).isZero();
    late.markCurrentAt(state.getVersion(), new ClientRegistry());
    late.follow(state, new ClientRegistry());
    assertThat(late.areOutdated()).isFalse();
    assertThat(late.enforcedVersion()).isEqualTo(state.getVersion());
  }

  private ClusterUsers users(Duration timeout) {
    return new ClusterUsers(
        node.cluster, NodeCommands.names(node.context.registry().table()), () -> "", timeout);
  }

  @Test
  void supportsSubcommandsUsedByTools() {
    assertThat(admin.call("ACL CAT")).contains("\"string\", \"array\", \"bitmap\"");
    admin.expect("ACL CAT array", "[]");
    assertThat(admin.call("ACL CAT transaction")).contains("\"multi\"").doesNotContain("\"get\"");
    assertThat(admin.call("ACL GENPASS 9")).matches("\"[0-9a-f]{3}\"");
    assertThat(admin.call("ACL HELP")).contains("SETUSER");
    assertThat(admin.expect("ACL SAVE", "OK").call("ACL LOAD")).contains("flotilla acl import");
  }
}
