package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import org.junit.jupiter.api.Test;

final class BuiltInModulesTest {
  @Test
  void clientsCanDetectModules() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      assertThat(client.call("MODULE LIST"))
          .contains("[\"name\", \"bf\", \"ver\", 80800", "\"ReJSON\"");
      assertThat(client.call("INFO modules"))
          .contains("module:name=bf,ver=80800", "module:name=ReJSON");
      assertThat(client.call("COMMAND LIST FILTERBY MODULE bf"))
          .contains("bf.add", "topk.add")
          .doesNotContain("json");
      assertThat(client.call("ACL CAT")).contains("\"json\"", "\"tdigest\"");
    }
  }
}
