package io.flotilla.node.scripts;

import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.loading.LibraryLoader;
import io.flotilla.node.loading.LoadException;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Loads the libraries of a dump file or a backup. Who asks for some keys by their names gets none.
 */
public final class LibraryImport implements LibraryLoader {
  private final ClusterLibraries libraries;
  private final ImportBegin wishes;

  /** Loads into this cluster; a name that is taken is dealt with as is wished for keys. */
  public LibraryImport(ClusterReach cluster, ImportBegin wishes) {
    this.libraries = new ClusterLibraries(cluster, ScriptCommands.TIMEOUT);
    this.wishes = wishes;
  }

  @Override
  public @Nullable String take(byte[] text) {
    if (wishes.getMatchingCount() > 0 && !wishes.getSharedState()) {
      return null;
    }
    try {
      FunctionLibrary library = ClusterLibraries.compile(List.of(text)).getFirst();
      if (!wishes.getCheckOnly()) {
        libraries.change(List.of(), (set, doneElsewhere) -> with(set, library));
      }
      return null;
    } catch (CommandException e) {
      String words = e.reply().text();
      if (!words.startsWith("ERR ")) {
        throw new LoadException(
            LoadException.Kind.NO_PROGRESS, "a library of functions could not be loaded: " + words);
      }
      return words.substring("ERR ".length());
    }
  }

  private LibrarySet with(LibrarySet set, FunctionLibrary library) {
    FunctionLibrary there = set.library(library.name());
    if (there == null || wishes.getExisting() == ImportExisting.IMPORT_EXISTING_REPLACE) {
      return set.with(List.of(library));
    }
    if (there.text().equals(library.text())
        || wishes.getExisting() == ImportExisting.IMPORT_EXISTING_SKIP) {
      return set;
    }
    throw new CommandException(
        "ERR the cluster has another '" + library.name() + "'; see --existing");
  }
}
