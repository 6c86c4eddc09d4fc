package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.commands.SettingsFailure;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.SessionSettings;
import io.flotilla.node.session.TestNode;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

/** CONFIG SET requirepass sets the default user's password in the cluster's metadata. */
final class RequirepassTest {
  private static final String NOAUTH = "(error) NOAUTH Authentication required.";
  private static final String WRONGPASS =
      "(error) WRONGPASS invalid username-password pair or user is disabled.";

  @Test
  void anyBytesAreAcceptedAndStoredOnlyAsHash() {
    String password = "n\303\253u\377\0\r\n>secret";
    try (TestNode node = TestNode.leading(1);
        RespClient admin = node.connect()) {
      admin.expect("CONFIG SET requirepass " + password, "OK");
      assertThat(node.cluster.metadata().getUsersCount()).isOne();
      assertThat(node.cluster.metadata().toByteString().toString(StandardCharsets.ISO_8859_1))
          .doesNotContain("secret");
      try (RespClient client = node.connect()) {
        client.expect("PING", NOAUTH).expect("AUTH " + password, "OK");
      }
      admin.expect("CONFIG GET requirepass", "[\"requirepass\", \"" + password + "\"]");
    }
  }

  @Test
  void replacesAllPasswordsAndKeepsOtherRules() {
    try (TestNode node = TestNode.leading(1);
        RespClient admin = node.connect()) {
      admin
          .expect("ACL SETUSER default >old -flushall", "OK")
          .expect("CONFIG SET requirepass new", "OK")
          .expect("AUTH old", WRONGPASS)
          .expect("AUTH new", "OK")
          .expect("ACL SETUSER default resetpass >other", "OK")
          .expect("CONFIG GET requirepass", "[\"requirepass\", \"\"]")
          .expect("CONFIG SET requirepass ", "OK");
      try (RespClient client = node.connect()) {
        assertThat(client.call("FLUSHALL")).startsWith("(error) NOPERM");
      }
    }
  }

  @Test
  void overridesPasswordFileButCannotRemoveIt() {
    try (TestNode node = new TestNode(1, 1, SessionSettings.DEFAULTS.withPassword("file"));
        RespClient admin = node.connect()) {
      admin
          .expect("AUTH file", "OK")
          .expect("ACL SETUSER default -flushall", "OK")
          .expect("CONFIG GET requirepass", "[\"requirepass\", \"file\"]")
          .expect("CONFIG SET requirepass new", "OK")
          .expect("AUTH file", WRONGPASS);
      assertThat(admin.call("CONFIG SET requirepass "))
          .startsWith("(error) ERR CONFIG SET failed")
          .contains("client.password-file");
      admin
          .expect("ACL SETUSER default nopass", "OK")
          .expect("AUTH new", WRONGPASS)
          .expect("ACL SETUSER default >second", "OK")
          .expect("AUTH file", "OK")
          .expect("AUTH second", "OK");
    }
  }

  @Test
  void invalidOtherParameterSetsNoPassword() {
    try (TestNode node = TestNode.leading(1);
        RespClient admin = node.connect()) {
      assertThat(admin.call("CONFIG SET requirepass new maxclients none"))
          .startsWith("(error) ERR");
      admin.expect("CONFIG SET requirepass ", "OK");
      assertThat(node.cluster.metadata().getUsersCount()).isZero();
    }
  }

  @Test
  void failureAfterThePasswordWasSetIsReportedAsPartial() {
    try (TestNode node = TestNode.leading(1);
        RespClient admin = node.connect()) {
      node.rejectSettings(new SettingsFailure("no leader", false));
      assertThat(admin.call("CONFIG SET maxmemory 1gb requirepass new"))
          .startsWith("(error) TIMEOUT partially applied: requirepass was set");
      admin.expect("AUTH new", "OK");
    }
  }
}
