package io.flotilla.node.session;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Why: during an upgrade some replicas run the old program. What they do not know must not reach
 * the log, and a client is told what the old program would tell it.
 */
class FeatureLevelTest {
  private static final List<Family> ROWS =
      List.of(
          Family.of(
              "test",
              AclCategory.STRING,
              List.of(
                  List.of(
                      Row.write("NEWER key", (context, arguments) -> Reply.OK)
                          .summary("Writes from level 2 on.")
                          .level(2)))));

  @Test
  void aNewCommandIsUnknownUntilTheLevelIsRaised() {
    try (TestNode node = new TestNode(1, 1, SessionSettings.DEFAULTS, ROWS, List.of());
        RespClient client = node.connect()) {
      client.expect("NEWER k", "OK"); // remembered, as by a node that does not know its level yet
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
