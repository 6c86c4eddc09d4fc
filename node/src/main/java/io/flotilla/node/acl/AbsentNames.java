package io.flotilla.node.acl;

import io.flotilla.statemachine.command.AclCategory;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * The commands and categories that an ACL rule may name although Flotilla does not have them.
 *
 * <p>Such a rule is stored like any other and matches nothing. It is never dropped: if a later
 * release adds the command, {@code +@all -json.del} must still deny it.
 */
final class AbsentNames {
  private static final Pattern WELL_FORMED = Pattern.compile("@[\\w.-]+|[\\w.-]+(\\|[\\w.-]+)?");

  /** The categories and commands of the data types of Redis 8 that Flotilla does not support. */
  private static final Pattern OF_REDIS_8 =
      Pattern.compile(
          "@(array|bloom|cms|cuckoo|json|search|tdigest|timeseries|topk)"
              + "|(bf|cf|cms|_?ft|json|search|tdigest|timeseries|topk|ts)\\..+"
              + "|ar(count|del|delrange|get|getrange|grep|info|insert|lastitems|len|mget|mset|next"
              + "|op|ring|scan|seek|set)"
              + "|v(add|card|dim|emb|getattr|info|ismember|links|randmember|range|rem|setattr|sim)");

  private static final Set<String> CONTAINERS_WITHOUT_HELP = Set.of("ft.config", "ft.cursor");

  private final Predicate<String> isCommand;

  /**
   * Creates the tests for one command table.
   *
   * @param isCommand whether Flotilla knows a command with this full name
   */
  AbsentNames(Predicate<String> isCommand) {
    this.isCommand = isCommand;
  }

  /** Whether ACL SETUSER accepts the name. As in Redis, it rejects a misspelled one. */
  boolean isValidInCommand(String name) {
    return isCommand.test(name) || (isAbsent(name) && OF_REDIS_8.matcher(name).matches());
  }

  /** Whether an import accepts the name. The file may come from a server with any module. */
  boolean isValidInFile(String name) {
    return isCommand.test(name) || isAbsent(name);
  }

  /** Returns the user's rules that name an absent command or category. */
  List<String> rulesOf(AclUser user) {
    return user.permissions().selectors().stream()
        .flatMap(selector -> Arrays.stream(selector.commands().split(" ", -1)))
        .filter(rule -> isAbsent(rule.substring(1)))
        .distinct()
        .toList();
  }

  private boolean isAbsent(String name) {
    if (!WELL_FORMED.matcher(name).matches() || isCommand.test(name)) {
      return false;
    }
    if (name.startsWith("@")) {
      return !name.equals("@all") && AclCategory.named(name.substring(1)) == null;
    }
    String command = name.split("\\|", -1)[0];
    // After a command without subcommands, the bar introduces a first argument.
    return !isCommand.test(command)
        || isCommand.test(command + "|help")
        || CONTAINERS_WITHOUT_HELP.contains(command);
  }
}
