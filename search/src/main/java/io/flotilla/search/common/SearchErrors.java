package io.flotilla.search.common;

import io.flotilla.statemachine.command.CommandException;

/** The errors that several parsers return. As in Redis, they have no {@code ERR} prefix. */
public final class SearchErrors {
  private static final int MAX_QUOTED_LENGTH = 64;

  private SearchErrors() {}

  /** The error for a feature that only Redis has. */
  public static CommandException unsupported(String feature) {
    return new CommandException("Unsupported feature: " + feature);
  }

  /** The error for an invalid or missing value of an option. */
  public static CommandException badArgument(String option, String reason) {
    return new CommandException("Bad arguments for " + option + ": " + reason);
  }

  /** The error for a name that is not one of this kind. */
  public static CommandException unknown(String kind, String name) {
    return new CommandException("Unknown " + kind + " " + quoted(name));
  }

  /** The error for a property that a request cannot read. */
  public static CommandException notLoaded(String property) {
    return new CommandException("Property " + quoted(property) + " not loaded nor in schema");
  }

  /** The error for two results of the same name. */
  public static CommandException duplicateProperty(String property) {
    return new CommandException("Property " + quoted(property) + " specified more than once");
  }

  /** The error for an amount above its limit. */
  public static CommandException limitExceeded(long max, String unit) {
    return CommandException.ofLimit("Limit exceeded: at most " + max + " " + unit);
  }

  /** Quotes the start of a client's text. */
  public static String quoted(String text) {
    return "`"
        + (text.length() > MAX_QUOTED_LENGTH ? text.substring(0, MAX_QUOTED_LENGTH) + "..." : text)
        + "`";
  }
}
