package io.flotilla.cli.client;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Capabilities of standard output: color support and width.
 *
 * <p>Java cannot detect whether standard output alone is a terminal, or how wide it is, so this
 * runs a shell once. Without a terminal, output has no color and no width limit.
 *
 * @param colors whether to use color
 * @param width the width in columns, or 0 for unlimited
 */
public record Terminal(boolean colors, int width) {
  /** No terminal: a file, a pipe, a test. */
  public static final Terminal PLAIN = new Terminal(false, 0);

  private static final Pattern STTY_SIZE = Pattern.compile("\\s*(\\d+)\\s+(\\d+)\\s*");

  /** Detects this process's terminal. See https://no-color.org for NO_COLOR. */
  static Terminal detect(Map<String, String> environment) {
    String sttySize = runStty();
    if (sttySize == null) {
      return PLAIN;
    }
    return of(environment, sttySize);
  }

  /** Creates a terminal from the output of {@code stty size}. */
  static Terminal of(Map<String, String> environment, String sttySize) {
    boolean colors =
        environment.getOrDefault("NO_COLOR", "").isEmpty()
            && !environment.getOrDefault("TERM", "").equals("dumb");
    Matcher size = STTY_SIZE.matcher(sttySize);
    int width = size.matches() ? Integer.parseInt(size.group(2)) : 0;
    String columns = environment.getOrDefault("COLUMNS", "");
    if (columns.matches("[1-9]\\d{0,4}")) {
      width = Integer.parseInt(columns);
    }
    return new Terminal(colors, width);
  }

  /** Returns the output of {@code stty size}, or null if standard output is not a terminal. */
  private static @org.jspecify.annotations.Nullable String runStty() {
    try {
      Process shell =
          new ProcessBuilder("/bin/sh", "-c", "test -t 1 && { stty size <&3 || :; } 3<&1 >&2")
              .redirectInput(ProcessBuilder.Redirect.from(new java.io.File("/dev/null")))
              .redirectOutput(ProcessBuilder.Redirect.INHERIT)
              .start();
      String output = new String(shell.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
      return shell.waitFor(1, TimeUnit.SECONDS) && shell.exitValue() == 0 ? output : null;
    } catch (IOException e) {
      return null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return null;
    }
  }
}
