package io.flotilla.node.config;

import java.util.List;

/**
 * Signals an invalid configuration that prevents startup. Lists every problem, one sentence each.
 */
public final class ConfigException extends Exception {
  private static final long serialVersionUID = 1L;

  private final String source;
  private final transient List<String> problems;

  public ConfigException(String source, List<String> problems) {
    super(source + ": " + String.join("; ", problems));
    this.source = source;
    this.problems = List.copyOf(problems);
  }

  /** Returns the file that contains the problems. */
  public String source() {
    return source;
  }

  /** Returns the problems. */
  public List<String> problems() {
    return problems;
  }
}
