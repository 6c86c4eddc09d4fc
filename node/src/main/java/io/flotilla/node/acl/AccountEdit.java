package io.flotilla.node.acl;

import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.access.RuleException;
import io.flotilla.statemachine.access.Selector;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;

/** The rules of one ACL SETUSER, applied to a copy: all of them, or none. */
final class AccountEdit {
  private final Predicate<String> isCommand;
  private final Set<String> hashes = new LinkedHashSet<>();
  private final List<Selector> selectors = new ArrayList<>();
  private boolean enabled;
  private boolean anyPassword;
  private boolean sanitizes;

  private AccountEdit(Predicate<String> isCommand) {
    this.isCommand = isCommand;
  }

  /** What these rules make of an account; throws a {@link CommandException} in Redis's words. */
  static Account apply(Account before, List<String> words, Predicate<String> isCommand) {
    if (Selector.hasSpaces(before.name())) {
      throw new CommandException("ERR Usernames can't contain spaces or null characters");
    }
    AccountEdit edit = new AccountEdit(isCommand);
    edit.become(before);
    for (String rule : withWholeSelectors(words)) {
      try {
        edit.take(rule);
      } catch (RuleException wrong) {
        throw new CommandException(
            "ERR Error in ACL SETUSER modifier '" + rule + "': " + wrong.getMessage());
      }
    }
    return new Account(
        edit.enabled,
        edit.anyPassword,
        List.copyOf(edit.hashes),
        edit.sanitizes,
        new Rights(before.name(), edit.selectors),
        before.birth());
  }

  /** A selector may come in one argument or in several. */
  private static List<String> withWholeSelectors(List<String> words) {
    List<String> rules = new ArrayList<>();
    List<String> open = new ArrayList<>();
    for (String word : words) {
      open.add(word);
      if (!open.getFirst().startsWith("(") || word.endsWith(")")) {
        rules.add(String.join(" ", open));
        open.clear();
      }
    }
    if (!open.isEmpty()) {
      throw new CommandException(
          "ERR Unmatched parenthesis in acl selector starting at '" + open.getFirst() + "'.");
    }
    return rules;
  }

  private void become(Account account) {
    enabled = account.enabled();
    anyPassword = account.anyPassword();
    sanitizes = account.sanitizes();
    hashes.clear();
    hashes.addAll(account.hashes());
    selectors.clear();
    selectors.addAll(Rights.parse(account.rights().text()).selectors());
  }

  private void take(String rule) {
    switch (rule.toLowerCase(Locale.ROOT)) {
      case "" -> {}
      case "on" -> enabled = true;
      case "off" -> enabled = false;
      case "sanitize-payload" -> sanitizes = true;
      case "skip-sanitize-payload" -> sanitizes = false;
      case "nopass", "resetpass" -> {
        hashes.clear();
        anyPassword = rule.equalsIgnoreCase("nopass");
      }
      case "clearselectors" -> selectors.subList(1, selectors.size()).clear();
      case "reset" -> become(Account.fresh(""));
      default -> takeMarked(rule, rule.substring(1));
    }
  }

  private void takeMarked(String rule, String rest) {
    switch (rule.charAt(0)) {
      case '>' -> add(Account.hash(Ascii.bytes(rest)));
      case '#' -> add(checked(rest));
      case '<' -> remove(Account.hash(Ascii.bytes(rest)));
      case '!' -> remove(checked(rest));
      case '(' -> addSelector(Selector.of(rest.substring(0, rest.length() - 1), isCommand));
      default -> selectors.getFirst().take(rule, isCommand);
    }
  }

  /** Cluster clients say the same to every node, and here all nodes have one list. */
  private void addSelector(Selector selector) {
    if (selectors.stream().skip(1).map(Selector::toString).noneMatch(selector.toString()::equals)) {
      selectors.add(selector);
    }
  }

  private void add(String hash) {
    hashes.add(hash);
    anyPassword = false;
  }

  private void remove(String hash) {
    if (!hashes.remove(hash)) {
      throw new RuleException("The password you are trying to remove from the user does not exist");
    }
  }

  private static String checked(String hash) {
    if (!hash.matches("[0-9a-f]{64}")) {
      throw new RuleException(
          "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters");
    }
    return hash;
  }
}
