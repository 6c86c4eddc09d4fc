package io.flotilla.cli.redis;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Detects writes without a replication stream, from the masters' INFO commandstats. The statistics
 * include the commands of scripts and transactions, and exclude expirations and rejected commands.
 * They do not distinguish databases.
 */
public final class WriteCounters {
  /** Write commands that readers also use. Like blocking commands, they often change nothing. */
  private static final Set<String> OFTEN_READS =
      Set.of("sort", "georadius", "georadiusbymember", "bitfield", "getex");

  private static final String CHANGES = "rdb_changes_since_last_save";
  private static final String PREFIX = "cmdstat_";

  /**
   * The activity since the counters were created.
   *
   * @param calls the number of calls of each write command that has run
   * @param complete false if the source hides its statistics or has reset them
   */
  public record Writes(Map<String, Long> calls, boolean complete) {}

  private final RedisSource source;
  private final CommandKeys commands;
  private final Map<String, ServerInfo> startByRunId = new HashMap<>();

  /** Starts counting at the masters of the source's last refresh. */
  public WriteCounters(RedisSource source) throws IOException {
    this.source = source;
    this.commands =
        new CommandKeys(
            source.connection(source.masters().getFirst().address()).tryCall("COMMAND"));
    for (ServerInfo master : source.masters()) {
      startByRunId.put(master.runId(), source.info(master.address(), "all"));
    }
  }

  public Writes read() throws IOException {
    Map<String, Long> calls = new TreeMap<>();
    boolean complete = commands.flags("set").contains("write");
    for (ServerInfo master : source.masters()) {
      ServerInfo now = source.info(master.address(), "all");
      ServerInfo start = startByRunId.get(now.runId());
      complete &= !now.isFlotilla(); // A node counts only its own clients.
      if (start != null && isContinuous(start, now)) {
        addCalls(start, now, calls);
      } else {
        complete = false;
      }
    }
    return new Writes(calls, complete);
  }

  /** Working statistics count this class's own INFO, and never decrease. */
  private static boolean isContinuous(ServerInfo start, ServerInfo now) {
    return increase(start, now, PREFIX + "info") > 0
        && start.fields().keySet().stream().allMatch(field -> increase(start, now, field) >= 0);
  }

  private void addCalls(ServerInfo start, ServerInfo now, Map<String, Long> calls) {
    // A save resets the number of changes.
    boolean unchanged =
        !now.text(CHANGES).isEmpty()
            && Stream.of(CHANGES, "rdb_last_save_time", "rdb_saves")
                .allMatch(field -> now.text(field).equals(start.text(field)));
    for (String field : now.fields().keySet()) {
      long count = increase(start, now, field);
      if (field.startsWith(PREFIX) && count > 0) {
        String name = field.substring(PREFIX.length()).toLowerCase(Locale.ROOT);
        List<String> flags = commands.flags(name);
        boolean harmless = unchanged && (flags.contains("blocking") || OFTEN_READS.contains(name));
        if (flags.contains("write") && !harmless) {
          calls.merge(name.replace('|', ' ').toUpperCase(Locale.ROOT), count, Long::sum);
        }
      }
    }
  }

  private static long increase(ServerInfo start, ServerInfo now, String field) {
    return now.counter(field, "calls") - start.counter(field, "calls");
  }
}
