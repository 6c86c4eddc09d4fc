package io.flotilla.statemachine.command;

import java.util.List;

/**
 * A command group: the command specs of one package, with their shared group name and ACL category.
 *
 * @param group the group in Redis's documentation
 * @param specs one spec per command
 */
public record CommandGroup(String group, List<CommandSpec> specs) {
  /** Creates a group from these lists of specs, adding this ACL category to each. */
  public static CommandGroup of(
      String group, AclCategory category, List<List<CommandSpec>> specLists) {
    return new CommandGroup(
        group,
        specLists.stream()
            .flatMap(List::stream)
            .map(spec -> spec.group(group).categories(category))
            .toList());
  }

  /** Creates a group whose commands share no ACL category. */
  public static CommandGroup of(String group, List<List<CommandSpec>> specLists) {
    return new CommandGroup(
        group, specLists.stream().flatMap(List::stream).map(spec -> spec.group(group)).toList());
  }
}
