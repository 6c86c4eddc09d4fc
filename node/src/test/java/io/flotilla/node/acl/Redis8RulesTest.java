package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandSpec;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests ACL rules from Redis 8 and Valkey 9 that name things Flotilla does not have. */
final class Redis8RulesTest {
  private final TestNode node = TestNode.leading(1);
  private final RespClient client = node.connect();

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  private ImportUsersResponse load(String file) {
    return new ClusterUsers(
            node.cluster,
            NodeCommands.names(node.context.registry().table()),
            () -> "",
            ClusterUsers.TIMEOUT)
        .load(file, false);
  }

  private static List<String> unmatched(ImportUsersResponse response) {
    return response.getUnmatchedRulesList().stream()
        .map(each -> each.getUser() + " " + String.join(" ", each.getRulesList()))
        .toList();
  }

  /** The lines are the output of ACL LIST of Redis 8.8 and Valkey 9.1. */
  @Test
  void aclListOfRedis8AndValkeyIsImported() {
    String file =
        """
        user u on sanitize-payload #148de9c5a7a44d19e56cd9ae1a554bf67847afb0c58f6e12fa29ac7ddfca9940 ~* resetchannels -@all +@array -arset +vadd +vsim -hotkeys|get (%R~x resetchannels -@all +@read)
        user default on nopass sanitize-payload ~* &* alldbs +@all
        user v on sanitize-payload resetchannels alldbs -@all +get (resetchannels alldbs -@all +ping)
        """;

    assertThat(unmatched(load(file))).containsExactly("u +@array -arset +vadd +vsim");

    client.expect("ACL DRYRUN v PING", "OK").expect("AUTH u p", "OK").expect("GET x", "nil");
    assertThat(client.call("SET x 1")).startsWith("(error) NOPERM");
  }

  @Test
  void importReportsAnyUnknownNameButNoFirstArgument() {
    String file = "user u +@all -flushal -config|new +select|0 (+@TimeSeries +my.module|get)";

    assertThat(unmatched(load(file)))
        .containsExactly("u -flushal -config|new +@timeseries +my.module|get");
  }

  @Test
  void malformedRuleStillFailsTheImport() {
    for (String rule : List.of("+", "-@", "-get|key", "+a|b|c", "+get,set")) {
      assertThatThrownBy(() -> load("user u " + rule)).hasMessageContaining("'" + rule + "'");
    }
  }

  @Test
  void storedRuleAppliesToCommandOfLaterRelease() {
    load("user denied ~* +@all -later\nuser allowed ~* +later");
    Command later = CommandSpec.node("LATER").command();
    byte[][] argv = {Ascii.bytes("LATER")};

    assertThat(stored("denied").denial(later, argv)).isNotNull();
    assertThat(stored("allowed").denial(later, argv)).isNull();
  }

  private Permissions stored(String name) {
    return node.cluster.metadata().getUsersList().stream()
        .filter(user -> user.getName().equals(name))
        .map(user -> LocalAclUsers.parseUser(user).permissions())
        .findAny()
        .orElseThrow();
  }

  @Test
  void aLimitOnDatabasesIsRejectedEvenWithoutPlainPorts() {
    for (String rules : List.of("resetdbs", "db=0", "db=0,1", "alldbs db=1", "(db=0 +get)")) {
      assertThatThrownBy(() -> load("user u on ~* +@all " + rules))
          .hasMessageContaining("Users cannot be limited");
    }
    assertThat(client.call("ACL SETUSER u db=0")).contains("Users cannot be limited");
    assertThat(load("user u resetdbs alldbs").getUsersList()).containsExactly("u");
  }

  @Test
  void setuserAcceptsNamesOfRedis8ButNoMisspelling() {
    client.expect(
        "ACL SETUSER u +@json -@search +JSON.GET -ft.config|set -ft.cursor|gc +arget", "OK");
    assertThat(client.call("ACL LIST"))
        .contains("+@json -@search +json.get -ft.config|set -ft.cursor|gc +arget");
    assertThat(client.call("ACL SETUSER u -flushal")).endsWith("category name in ACL");
    assertThat(client.call("ACL SETUSER u -@jsn")).endsWith("category name in ACL");
  }

  /** Redis 8 moved both commands to {@code @blocking}. */
  @Test
  void userWithoutBlockingCommandsKeepsWait() {
    client
        .expect("ACL SETUSER u +@all -@blocking", "OK")
        .expect("ACL DRYRUN u WAIT 0 0", "OK")
        .expect("ACL DRYRUN u WAITAOF 0 0 0", "OK");
  }
}
