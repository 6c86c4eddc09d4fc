package io.flotilla.node.scripts;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.rdbimport.ImportException;
import io.flotilla.node.rdbimport.LibraryLoader;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Loads the function libraries of an RDB file or a backup. An import that filters keys by pattern
 * skips them, unless it also requests the cluster-wide state.
 */
public final class LibraryImport implements LibraryLoader {
  private final ClusterLibraries libraries;
  private final ImportBegin options;

  /**
   * Creates a loader for the cluster. Name conflicts follow the import's policy for existing keys.
   */
  public LibraryImport(ClusterAccess cluster, ImportBegin options) {
    this.libraries = new ClusterLibraries(cluster, ScriptCommands.TIMEOUT);
    this.options = options;
  }

  @Override
  public @Nullable String load(byte[] text) {
    if (options.getMatchingCount() > 0 && !options.getSharedState()) {
      return null;
    }
    try {
      FunctionLibrary library = ClusterLibraries.compile(List.of(text)).getFirst();
      if (!options.getCheckOnly()) {
        libraries.change(List.of(), (set, doneElsewhere) -> with(set, library));
      }
      return null;
    } catch (CommandException e) {
      return rejection(e);
    }
  }

  /** Returns the reason of a permanent rejection, and throws for any other error. */
  static String rejection(CommandException e) {
    String error = e.reply().text();
    if (!error.startsWith("ERR ")) {
      throw new ImportException(
          ImportException.Kind.NO_PROGRESS, "could not load a function library: " + error);
    }
    return error.substring("ERR ".length());
  }

  private LibrarySet with(LibrarySet set, FunctionLibrary library) {
    FunctionLibrary existing = set.library(library.name());
    if (existing == null || options.getExisting() == ImportExisting.IMPORT_EXISTING_REPLACE) {
      return set.with(List.of(library));
    }
    if (existing.text().equals(library.text())
        || options.getExisting() == ImportExisting.IMPORT_EXISTING_SKIP) {
      return set;
    }
    throw new CommandException(
        "ERR the cluster has a different library named '" + library.name() + "'; see --existing");
  }
}
