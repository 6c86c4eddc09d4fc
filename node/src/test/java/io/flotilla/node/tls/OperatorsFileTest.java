package io.flotilla.node.tls;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class OperatorsFileTest {
  private static final String SECRET = "the-secret-of-the-nodes";

  @ParameterizedTest
  @ValueSource(
      strings = {
        "bob 0123456789abcdef",
        "bob root 0123456789abcdef",
        "bob viewer short",
        "admin operator 0123456789abcdef",
        "bob viewer " + SECRET,
        "bob operator token-of-a-viewer"
      })
  void mistakeGrantsNothingAndIsNotQuoted(String line) {
    OperatorsFile file =
        OperatorsFile.parse(
            "# on call\r\n\r\n  grafana\tViewer  token-of-a-viewer # east\r\n" + line,
            List.of(SECRET));

    assertThat(file.callersByToken().values())
        .containsExactly(new Caller("grafana", Caller.Role.VIEWER));
    assertThat(file.problems())
        .singleElement()
        .asString()
        .contains("line 4")
        .doesNotContain(line.substring(line.lastIndexOf(' ') + 1));
  }
}
