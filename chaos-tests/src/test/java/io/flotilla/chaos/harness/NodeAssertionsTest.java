package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

final class NodeAssertionsTest {
  @Test
  void enablingKeepsOtherFlags() {
    assertThat(NodeAssertions.enable(Map.of("A", "b"), "-Xmx1g"))
        .isEqualTo(Map.of("A", "b", "FLOTILLA_NODE_OPTS", "-ea -Xmx1g"));
    assertThat(NodeAssertions.enable(Map.of("FLOTILLA_NODE_OPTS", "-Dx=y"), "-Xmx1g"))
        .isEqualTo(Map.of("FLOTILLA_NODE_OPTS", "-ea -Dx=y"));
  }

  @Test
  void reportsEachDistinctFailureWithItsPlace() {
    String failure = "Caused by: java.lang.AssertionError: too few\n\tat a.B.c(B.java:7)\n\tat d\n";

    assertThat(NodeAssertions.failures("n2", failure + failure + "cause=java.lang.AssertionError"))
        .containsExactly(
            "n2 failed an assertion: AssertionError: too few at a.B.c(B.java:7)",
            "n2 failed an assertion: AssertionError");
  }

  @Test
  void otherExceptionsAreNoFailures() {
    assertThat(NodeAssertions.failures("n1", "java.io.IOException: reset\n\tat a.B\n")).isEmpty();
  }
}
