package io.flotilla.cli.output;

import io.flotilla.proto.admin.MigrationStatus;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/** Describes a cluster's migration from or to Redis, and what the operator can do next. */
public final class MigrationText {
  private MigrationText() {}

  /** Returns complete lines. */
  public static String of(MigrationStatus migration) {
    String url = TerminalText.line(peer(migration.getSource()));
    String id = TerminalText.line("Migration " + migration.getId());
    String name = id + " from " + url;
    String leave = "`flotilla leave " + url;
    String ended = time(migration.getEndedMillis());
    String undo = undoAdvice(migration.getUndoCommandsList());
    int databases = migration.getReadOnlyDatabases();
    String point = Instant.ofEpochMilli(migration.getCopiedUntilMillis()).toString();
    if (migration.getState().equals("left") && migration.getSource().isEmpty()) {
      return id
          + " to "
          + url
          + ": its cut-over stopped writes at "
          + ended
          + ".\nThe cluster is read-only until it follows that one with --replace-migration "
          + TerminalText.line(migration.getId())
          + ".\nIf that cut-over has failed, run CONFIG SET min-replicas-to-write 0.\n";
    }
    return switch (migration.getState()) {
      case "taken-over" ->
          name
              + ": taken over at "
              + ended
              + ".\nThe cluster has every write that the source acknowledged before "
              + point
              + (migration.getUncopied() == 0
                  ? ""
                  : ", except for "
                      + migration.getUncopied()
                      + " keys or definitions that could not be copied")
              + ". Later writes may be missing, or present in part.\n";
      case "cut-over" -> name + ": cut over at " + ended + ".\n";
      case "abandoned" -> name + ": abandoned at " + ended + "." + undo + "\n";
      case "leaving" ->
          id
              + " to "
              + url
              + ": writes stopped at "
              + time(migration.getStartedMillis())
              + ".\nIf "
              + leave
              + "` was interrupted, repeat it, or add --undo.\n";
      case "left" ->
          id
              + " to "
              + url
              + ": left at "
              + ended
              + ".\nThe cluster is read-only until "
              + leave
              + " --undo`, or `flotilla follow "
              + url
              + " --cut-over --keep-databases --replace-migration "
              + TerminalText.line(migration.getId())
              + "`.\n";
      case "resumed" -> id + " to " + url + ": undone at " + ended + ". Flotilla accepts writes.\n";
      default ->
          name
              + ": in progress since "
              + time(migration.getStartedMillis())
              + ".\n"
              + (databases == 1 ? "Database 0 is" : "Databases 0 to " + (databases - 1) + " are")
              + " read-only until `flotilla follow --cut-over` or `flotilla migration abandon`."
              + (migration.getCopiedUntilMillis() == 0
                  ? ""
                  : "\nCopied up to "
                      + point
                      + (migration.getScanning() ? "; scanning all keys." : "."))
              + undo
              + "\n";
    };
  }

  /** Names the other side of a migration, whose URL is unknown if it has stopped the writes. */
  public static String peer(String url) {
    return url.isEmpty() ? "another cluster" : url;
  }

  private static String undoAdvice(List<String> commands) {
    return commands(
        "If an interrupted cut-over has left the source refusing writes, run:", commands);
  }

  /** Returns the heading and the commands, each after a line break; empty without commands. */
  public static String commands(String heading, List<String> commands) {
    return commands.isEmpty()
        ? ""
        : commands.stream()
            .map(TerminalText::line)
            .collect(Collectors.joining("\n  ", "\n" + heading + "\n  ", ""));
  }

  private static String time(long millis) {
    return Instant.ofEpochSecond(millis / 1000).toString();
  }
}
