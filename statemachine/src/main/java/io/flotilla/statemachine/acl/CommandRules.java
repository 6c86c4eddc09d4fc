package io.flotilla.statemachine.acl;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Command rules of an ACL selector: all commands or none, followed by exceptions in the order
 * given. The last rule that matches a command wins.
 *
 * <p>Rules are stored as text, not as a set of commands, so a command added by a later release is
 * covered by its categories.
 */
final class CommandRules {
  /**
   * Rule for a category if one is set; otherwise for a command, a subcommand or {@code
   * command|first-argument}.
   */
  private record Rule(boolean allows, String name, @Nullable AclCategory category) {
    boolean matches(Command command, byte[][] argv) {
      if (category != null) {
        return command.categories().contains(category);
      }
      String full = command.fullName();
      return isWithin(full, name)
          || (argv.length > 1
              && name.length() == full.length() + 1 + argv[1].length
              && isWithin(name, full)
              && name.substring(full.length() + 1).equalsIgnoreCase(Ascii.text(argv[1])));
    }
  }

  private final List<Rule> rules = new ArrayList<>();
  private boolean all;

  private static boolean isWithin(String name, String outer) {
    return name.startsWith(outer)
        && (name.length() == outer.length() || name.charAt(outer.length()) == '|');
  }

  /**
   * Adds {@code +name} or {@code -name}, in lower case. Names are validated by {@code isCommand}
   * unless it is null.
   */
  void add(String token, @Nullable Predicate<String> isCommand) {
    boolean allows = token.charAt(0) == '+';
    String name = token.substring(1);
    if (name.equals("@all")) {
      rules.clear();
      all = allows;
      return;
    }
    AclCategory category = name.startsWith("@") ? AclCategory.named(name.substring(1)) : null;
    if (category == null && isCommand != null && !isCommand.test(name)) {
      checkFirstArgument(allows, name, isCommand);
    }
    rules.removeIf(earlier -> isWithin(earlier.name(), name));
    rules.add(new Rule(allows, name, category));
  }

  private static void checkFirstArgument(boolean allows, String name, Predicate<String> isCommand) {
    String command = name.substring(0, Math.max(0, name.lastIndexOf('|')));
    boolean hasSubcommands = isCommand.test(command + "|help");
    if (!allows || !isCommand.test(command) || hasSubcommands) {
      throw AclRuleException.unknownName();
    }
    if (command.contains("|")) {
      throw new AclRuleException("Allowing first-arg of a subcommand is not supported");
    }
    if (name.endsWith("|")) {
      throw AclRuleException.syntax();
    }
  }

  boolean allows(Command command, byte[][] argv) {
    for (int i = rules.size() - 1; i >= 0; i--) {
      if (rules.get(i).matches(command, argv)) {
        return rules.get(i).allows();
      }
    }
    return all;
  }

  int size() {
    return rules.size();
  }

  boolean allowsAll() {
    return all && rules.isEmpty();
  }

  @Override
  public String toString() {
    StringBuilder text = new StringBuilder(all ? "+@all" : "-@all");
    rules.forEach(rule -> text.append(rule.allows() ? " +" : " -").append(rule.name()));
    return text.toString();
  }
}
