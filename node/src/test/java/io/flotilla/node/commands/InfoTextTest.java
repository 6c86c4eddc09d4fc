package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Text that a user controls cannot add fields to INFO. */
final class InfoTextTest {
  /** The expected codes are those that Redis 7.0 reports. */
  @Test
  void errorCodesFromScriptsAreSanitized() {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      for (String error : List.of("Q\r\nloading:1\r\nZ", "A:b#c", "L".repeat(30), "L".repeat(31))) {
        client.call("EVAL return{err=ARGV[1]..string.char(32)..'x'} 0 " + error);
      }
      client.call("EVAL return{err='NOSPACE'} 0");
      assertThat(client.call("INFO errorstats").lines().filter(line -> line.contains("count=")))
          .containsExactly(
              "errorstat_A_b_c:count=1",
              "errorstat_ERR:count=2",
              "errorstat_" + "L".repeat(30) + ":count=1",
              "errorstat_Q:count=1");
    }
  }

  @Test
  void valueStaysOnItsLine() {
    StringBuilder out = new StringBuilder();
    InfoText.field(out, "config_file", "/etc/a\r\nloading:1");
    assertThat(out.toString()).isEqualTo("config_file:/etc/a__loading:1\r\n");
  }
}
