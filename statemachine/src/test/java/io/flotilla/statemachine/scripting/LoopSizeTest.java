package io.flotilla.statemachine.scripting;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.spi.ToolProvider;
import org.junit.jupiter.api.Test;

/**
 * Limits the size of the dispatch loop. HotSpot does not JIT-compile methods with more than 8,000
 * bytes of bytecode and inlines less into long ones. A larger loop would be many times slower, and
 * no other test would notice.
 */
final class LoopSizeTest {
  private static final int MAX_BYTES = 4000;

  @Test
  void dispatchLoopFitsJitLimit() {
    StringWriter code = new StringWriter();
    int result =
        ToolProvider.findFirst("javap")
            .orElseThrow()
            .run(
                new PrintWriter(code),
                new PrintWriter(code),
                "-c",
                "-p",
                "-cp",
                "target/classes",
                "io.flotilla.statemachine.scripting.interpreter.DispatchLoop");

    assertThat(result).isZero();
    List<String> methods =
        List.of(code.toString().split("\n\n", -1)).stream()
            .filter(method -> method.contains(" void run("))
            .toList();
    assertThat(methods).hasSize(1);
    Matcher offsets = Pattern.compile("(?m)^ +(\\d+): [a-z]").matcher(methods.getFirst());
    int last = 0;
    while (offsets.find()) {
      last = Math.max(last, Integer.parseInt(offsets.group(1)));
    }
    assertThat(last).isBetween(500, MAX_BYTES);
  }
}
