package io.flotilla.node.acl;

import io.flotilla.statemachine.acl.AclRuleException;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.acl.Selector;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Applies the rules of one ACL SETUSER to a copy of the user, so that either all take effect or
 * none.
 */
final class AclUserEdit {
  /** Parsing takes 40 times the text. Rules can be somewhat longer than their stored form. */
  private static final int MAX_RULE_BYTES = 2 * MetadataLimits.MAX_VALUE_BYTES;

  private static final int HASH_RULE_BYTES = 66;

  private final Predicate<String> isCommand;
  private final Set<String> hashes = new LinkedHashSet<>();
  private final List<Selector> selectors = new ArrayList<>();
  private final Set<String> furtherSelectors = new HashSet<>();
  private final DatabaseRules databases = new DatabaseRules();
  private boolean enabled;
  private boolean noPassword;
  private boolean sanitizes;

  private AclUserEdit(Predicate<String> isCommand) {
    this.isCommand = isCommand;
  }

  /**
   * Returns the user that results from the rules. Throws a {@link CommandException} with Redis's
   * error text if a rule is invalid.
   */
  static AclUser apply(AclUser before, List<String> args, Predicate<String> isCommand) {
    if (Selector.hasSpaces(before.name())) {
      throw new CommandException("ERR Usernames can't contain spaces or null characters");
    }
    AclUserEdit edit = new AclUserEdit(isCommand);
    edit.copyFrom(before);
    long bytes = 0;
    for (String rule : joinSelectors(args)) {
      bytes += rule.startsWith(">") || rule.startsWith("<") ? HASH_RULE_BYTES : rule.length();
      if (bytes > MAX_RULE_BYTES) {
        throw CommandException.ofLimit(
            "ERR a user's rules may have at most " + MetadataLimits.MAX_VALUE_BYTES + " bytes");
      }
      try {
        edit.applyRule(rule);
      } catch (AclRuleException e) {
        throw new CommandException(
            "ERR Error in ACL SETUSER modifier '" + rule + "': " + e.getMessage());
      }
    }
    edit.databases.check();
    return new AclUser(
        edit.enabled,
        edit.noPassword,
        List.copyOf(edit.hashes),
        edit.sanitizes,
        new Permissions(before.name(), edit.selectors),
        before.creationVersion());
  }

  /** Joins selectors that span several arguments. */
  private static List<String> joinSelectors(List<String> args) {
    List<String> rules = new ArrayList<>();
    List<String> pending = new ArrayList<>();
    for (String arg : args) {
      pending.add(arg);
      if (!pending.getFirst().startsWith("(") || arg.endsWith(")")) {
        rules.add(String.join(" ", pending));
        pending.clear();
      }
    }
    if (!pending.isEmpty()) {
      throw new CommandException(
          "ERR Unmatched parenthesis in acl selector starting at '" + pending.getFirst() + "'.");
    }
    return rules;
  }

  private void copyFrom(AclUser user) {
    enabled = user.enabled();
    noPassword = user.noPassword();
    sanitizes = user.sanitizes();
    hashes.clear();
    hashes.addAll(user.hashes());
    selectors.clear();
    selectors.addAll(Permissions.parse(user.permissions().text()).selectors());
    furtherSelectors.clear();
    selectors.stream().skip(1).map(Selector::toString).forEach(furtherSelectors::add);
  }

  private void applyRule(String rule) {
    switch (rule.toLowerCase(Locale.ROOT)) {
      case "" -> {}
      case "on" -> enabled = true;
      case "off" -> enabled = false;
      case "sanitize-payload" -> sanitizes = true;
      case "skip-sanitize-payload" -> sanitizes = false;
      case "nopass", "resetpass" -> {
        hashes.clear();
        noPassword = rule.equalsIgnoreCase("nopass");
      }
      case "clearselectors" -> {
        selectors.subList(1, selectors.size()).clear();
        furtherSelectors.clear();
      }
      case "reset" -> {
        copyFrom(AclUser.newUser(""));
        databases.apply("alldbs");
      }
      default -> {
        if (!databases.apply(rule)) {
          applyPrefixedRule(rule, rule.substring(1));
        }
      }
    }
  }

  private void applyPrefixedRule(String rule, String rest) {
    switch (rule.charAt(0)) {
      case '>' -> add(AclUser.hash(Ascii.bytes(rest)));
      case '#' -> add(validateHash(rest));
      case '<' -> remove(AclUser.hash(Ascii.bytes(rest)));
      case '!' -> remove(validateHash(rest));
      case '(' -> addSelector(parseSelector(rest.substring(0, rest.length() - 1)));
      default -> selectors.getFirst().addRule(rule, isCommand);
    }
  }

  private Selector parseSelector(String rules) {
    Selector selector = new Selector();
    DatabaseRules ownDatabases = new DatabaseRules();
    for (String rule : rules.split(" ", -1)) {
      if (!rule.isEmpty() && !ownDatabases.apply(rule)) {
        selector.addRule(rule, isCommand);
      }
    }
    ownDatabases.check();
    return selector;
  }

  /**
   * Ignores duplicates: cluster clients send the same command to every node, and all nodes share
   * one user list.
   */
  private void addSelector(Selector selector) {
    if (furtherSelectors.add(selector.toString())) {
      selectors.add(selector);
    }
  }

  private void add(String hash) {
    hashes.add(hash);
    noPassword = false;
  }

  private void remove(String hash) {
    if (!hashes.remove(hash)) {
      throw new AclRuleException(
          "The password you are trying to remove from the user does not exist");
    }
  }

  private static String validateHash(String hash) {
    if (!hash.matches("[0-9a-f]{64}")) {
      throw new AclRuleException(
          "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters");
    }
    return hash;
  }
}
