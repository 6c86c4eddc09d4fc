package io.flotilla.node.scripts;

import io.flotilla.node.session.PauseExemption;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.scripting.functions.ScriptFlag;
import io.flotilla.statemachine.scripting.functions.Shebang;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.SequencedSet;
import java.util.Set;

/**
 * Exempts SCRIPT LOAD, and scripts and functions flagged {@code no-writes}, from CLIENT PAUSE
 * WRITE. The script cache belongs to the shards, so a node knows the flags behind a digest only if
 * the script was loaded through it. Thread-safe.
 */
final class ReadOnlyScripts implements PauseExemption {
  private final ClusterLibraries libraries;

  /** The digests of read-only scripts, least recently loaded first. Guarded by this. */
  private final SequencedSet<String> digests = new LinkedHashSet<>();

  ReadOnlyScripts(ClusterLibraries libraries) {
    this.libraries = libraries;
  }

  /** Called after SCRIPT LOAD has succeeded. */
  synchronized void loaded(String sha1, byte[] source) {
    if (isReadOnlySource(source)) {
      digests.addLast(sha1);
      if (digests.size() > ShardStateMachine.MAX_CACHED_SCRIPTS) {
        digests.removeFirst();
      }
    }
  }

  @Override
  public boolean exempts(Command command, byte[][] argv, Runnable recheck) {
    return switch (command.fullName()) {
      case "script|load" -> true;
      case "eval" -> isReadOnlySource(argv[1]);
      case "evalsha" -> isReadOnlyDigest(Ascii.text(argv[1]).toLowerCase(Locale.ROOT));
      case "fcall" -> isReadOnlyFunction(argv[1], recheck);
      default -> false;
    };
  }

  private static boolean isReadOnlySource(byte[] source) {
    try {
      Set<ScriptFlag> flags = Shebang.flags(source);
      return flags != null && flags.contains(ScriptFlag.NO_WRITES);
    } catch (CommandException invalid) {
      return false; // The shard reports the error after the pause.
    }
  }

  private synchronized boolean isReadOnlyDigest(String sha1) {
    return digests.contains(sha1);
  }

  private boolean isReadOnlyFunction(byte[] name, Runnable recheck) {
    LibrarySet set = libraries.appliedIfCompiled(recheck);
    LibrarySet.Found found = set == null ? null : set.function(name);
    return found != null && found.function().flags().contains(ScriptFlag.NO_WRITES);
  }
}
