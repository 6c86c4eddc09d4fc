package io.flotilla.statemachine.access;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Which commands may be run: all or none, and the exceptions in the order in which they were said.
 * The last one that speaks of a command decides.
 *
 * <p>They are kept as words, not as a set of commands, so a command that a later release brings
 * falls under its categories.
 */
final class CommandRules {
  /**
   * Of a category, if there is one; else of a command, a subcommand or {@code
   * command|first-argument}.
   */
  private record Rule(boolean allows, String name, @Nullable AclCategory category) {
    boolean speaksOf(Command command, byte[][] argv) {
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
   * Takes {@code +name} or {@code -name}, in lower case; names are checked by {@code isCommand},
   * unless that is null.
   */
  void add(String word, @Nullable Predicate<String> isCommand) {
    boolean allows = word.charAt(0) == '+';
    String name = word.substring(1);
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
      throw RuleException.unknownName();
    }
    if (command.contains("|")) {
      throw new RuleException("Allowing first-arg of a subcommand is not supported");
    }
    if (name.endsWith("|")) {
      throw RuleException.syntax();
    }
  }

  boolean allows(Command command, byte[][] argv) {
    for (int i = rules.size() - 1; i >= 0; i--) {
      if (rules.get(i).speaksOf(command, argv)) {
        return rules.get(i).allows();
      }
    }
    return all;
  }

  boolean allowsAll() {
    return all && rules.isEmpty();
  }

  @Override
  public String toString() {
    StringBuilder words = new StringBuilder(all ? "+@all" : "-@all");
    rules.forEach(rule -> words.append(rule.allows() ? " +" : " -").append(rule.name()));
    return words.toString();
  }
}
