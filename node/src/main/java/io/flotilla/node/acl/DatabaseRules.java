package io.flotilla.node.acl;

import io.flotilla.statemachine.command.CommandException;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * Valkey's database rules in one selector: {@code alldbs}, {@code resetdbs} and {@code db=0,1}.
 * They are not enforced, so a selector must allow all databases. Ignoring any other rule would
 * grant access, at the latest when the cluster gets a plain port.
 */
final class DatabaseRules {
  private static final Pattern LIST = Pattern.compile("db=[0-9][0-9,]*");

  /** The rule in force; as in Valkey, each rule replaces the previous one. */
  private String current = "alldbs";

  /** Applies the rule and returns true if it is a database rule. */
  boolean apply(String rule) {
    String lower = rule.toLowerCase(Locale.ROOT);
    if (!lower.equals("alldbs") && !lower.equals("resetdbs") && !LIST.matcher(lower).matches()) {
      return false;
    }
    current = lower;
    return true;
  }

  /** Throws a {@link CommandException} unless the rules allow every database. */
  void check() {
    if (!current.equals("alldbs")) {
      throw new CommandException(
          "ERR Error in ACL SETUSER modifier '"
              + current
              + "': Users cannot be limited to some databases. Use 'alldbs' with key patterns"
              + " instead");
    }
  }
}
