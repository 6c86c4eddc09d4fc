package io.flotilla.node.acl;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** A transaction's predicted users take little more memory than its commands. */
final class QueuedAccessChangesTest {
  @AutoClose private final TestNode node = TestNode.leading(1);
  private final ClusterUsers users =
      new ClusterUsers(node.cluster, name -> true, () -> "", ClusterUsers.TIMEOUT);
  private final QueuedAccessChanges changes =
      new QueuedAccessChanges(Map.of(), users, "", "first", false);

  private void add(String command, String line) {
    changes.add(command, Stream.of(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new));
  }

  @Test
  void onlyTheCurrentUserStaysParsed() {
    add("acl|setuser", "ACL SETUSER first on nopass ~one");
    WeakReference<Permissions> first = new WeakReference<>(changes.permissions());
    add("acl|setuser", "ACL SETUSER second on nopass");
    add("auth", "AUTH second any");

    System.gc();
    assertThat(first.get()).isNull();

    add("auth", "AUTH first any");
    assertThat(changes.permissions().text()).contains("~one");
  }

  @Test
  void rulesThatAreTooLongToBeStoredDoNotApply() {
    add("acl|setuser", "ACL SETUSER first ~1" + "k".repeat(40_000));
    add("acl|setuser", "ACL SETUSER first ~2" + "k".repeat(40_000));

    assertThat(changes.permissions().text()).contains("~1").doesNotContain("~2");
  }
}
