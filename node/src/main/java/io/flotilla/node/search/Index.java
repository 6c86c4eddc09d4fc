package io.flotilla.node.search;

import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import java.util.List;

/** An index in the metadata. Its ID is the metadata version that created it. */
record Index(long id, IndexDefinition definition, List<String> aliases) {
  /** Fails unless the user may run the command on every key that the index can cover. */
  void requireAccess(Permissions permissions, Command command, byte[][] argv, boolean write) {
    if (!permissions.allowsWithPrefixes(command, argv, definition.prefixes(), write)) {
      throw new CommandException(
          "NOPERM User does not have the required permissions to query the index");
    }
  }

  boolean isReadableBy(Permissions permissions, Command command, byte[][] argv) {
    return permissions.allowsWithPrefixes(command, argv, definition.prefixes(), false);
  }
}
