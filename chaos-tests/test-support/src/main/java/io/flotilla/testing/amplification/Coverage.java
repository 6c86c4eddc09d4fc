package io.flotilla.testing.amplification;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Checks that the cases reach the code of every command, rather than its argument checks. */
public final class Coverage {
  /** Commands that are not sent, because they stop, reconfigure or export the cluster. */
  public static final Set<String> EXCLUDED =
      Set.of(
          "shutdown",
          "cluster|setslot",
          "cluster|migrateslots",
          "save",
          "bgsave",
          "bgrewriteaof",
          "sync",
          "psync");

  /**
   * Commands that always return an error at the cluster port of a healthy cluster with default
   * settings.
   */
  private static final Set<String> ALWAYS_REJECTED =
      Set.of(
          "acl|load",
          "cluster|cancelslotmigrations",
          "debug",
          "function|kill",
          "latency|graph",
          "migrate",
          "move",
          "object|freq",
          "replicaof",
          "slaveof",
          "script|kill",
          "swapdb");

  private static final Pattern MALFORMED =
      Pattern.compile("^WRONGTYPE|^CROSSSLOT|^NOGROUP|syntax error|wrong number of arg|unknown ");

  private final Set<String> tried = new HashSet<>();
  private final Set<String> succeeded = new HashSet<>();
  private final List<String> malformed = new ArrayList<>();

  /** Records the result of a case that was sent alone: an error, or null for success. */
  public void record(String command, Case sent, @Nullable String error) {
    tried.add(command);
    if (error == null) {
      succeeded.add(command);
    } else if (!error.startsWith("TIMEOUT")
        && !spansShards(command, error)
        && MALFORMED.matcher(error).find()) {
      malformed.add(sent + " is malformed: " + error);
    }
  }

  /** SWAPDB cannot span shards, however well it is formed. */
  private static boolean spansShards(String command, String error) {
    return command.equals("swapdb") && error.startsWith("CROSSSLOT");
  }

  /** The malformed cases, and those of these commands that had no successful case. */
  public List<String> gaps(Collection<String> commands) {
    List<String> gaps = new ArrayList<>(malformed);
    for (String command : commands) {
      if (!tried.contains(command)) {
        gaps.add(command + " has no case: add a line to " + Forms.class.getName());
      } else if (!succeeded.contains(command) && !ALWAYS_REJECTED.contains(command)) {
        gaps.add("all cases of " + command + " end in an error");
      }
    }
    return gaps;
  }
}
