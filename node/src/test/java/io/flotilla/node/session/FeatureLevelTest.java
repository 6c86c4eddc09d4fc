package io.flotilla.node.session;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * During an upgrade some replicas run the old version. Commands that they do not know must not
 * reach the log, and a client gets the same error as from the old version.
 */
class FeatureLevelTest {
  private static final List<CommandGroup> COMMANDS =
      List.of(
          CommandGroup.of(
              "test",
              AclCategory.STRING,
              List.of(
                  List.of(
                      CommandSpec.write("NEWER key", (context, arguments) -> Reply.OK)
                          .summary("Writes from level 2 on.")
                          .level(2)))));

  @Test
  void newCommandIsUnknownUntilLevelIsRaised() {
    try (TestNode node = new TestNode(1, 1, SessionSettings.DEFAULTS, COMMANDS, List.of());
        RespClient client = node.connect()) {
      client.expect("NEWER k", "OK"); // cached, as on a node that does not know its level yet
      node.featureLevel = 1;
      node.publish(1);
      client
          .expect("NEWER k", "(error) ERR unknown command 'NEWER', with args beginning with: 'k' ")
          .expect("MULTI", "OK")
          .expect("NEWER k", "(error) ERR unknown command 'NEWER', with args beginning with: 'k' ")
          .expect("EXEC", "(error) EXECABORT Transaction discarded because of previous errors.");

      node.featureLevel = 2;
      node.publish(1);
      client.expect("NEWER k", "OK");
    }
  }
}
