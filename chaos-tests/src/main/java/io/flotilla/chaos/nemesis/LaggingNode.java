package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.witness.LogRecords;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Inspects log files to determine whether an isolated node could still catch up from the other
 * nodes' logs.
 */
final class LaggingNode {
  private static final Pattern FIRST = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");

  private final Cluster cluster;
  private final int node;

  /** The node's last log index in each group. */
  private final Map<String, Long> lastIndexes;

  LaggingNode(Cluster cluster, int node) {
    this.cluster = cluster;
    this.node = node;
    this.lastIndexes = logs(node, false);
  }

  /** Returns the number of groups on the node. */
  int groups() {
    return lastIndexes.size();
  }

  /**
   * Returns the number of groups in which every other node has purged entries that this node needs.
   */
  int lacking() {
    Map<String, Long> others = new TreeMap<>();
    for (int other = 0; other < cluster.nodes(); other++) {
      if (other != node) {
        logs(other, true).forEach((group, first) -> others.merge(group, first, Math::min));
      }
    }
    int lacking = 0;
    for (Map.Entry<String, Long> each : lastIndexes.entrySet()) {
      lacking += others.getOrDefault(each.getKey(), 0L) > each.getValue() + 1 ? 1 : 0;
    }
    return lacking;
  }

  /** Returns the first or last index in a node's log files, by group. */
  private Map<String, Long> logs(int owner, boolean first) {
    Map<String, Long> found = new TreeMap<>();
    try (Stream<Path> files = Files.walk(cluster.dataOf(owner).resolve("raft"))) {
      for (Path file : files.toList()) {
        Matcher name = FIRST.matcher(file.getFileName().toString());
        Path current = file.getParent();
        Path group = current == null ? null : current.getParent();
        if (!name.matches() || group == null) {
          continue;
        }
        String key = group.getFileName().toString();
        if (first) {
          found.merge(key, Long.parseLong(name.group(1)), Math::min);
        } else {
          List<LogRecords.Location> records = LogRecords.locations(Files.readAllBytes(file));
          if (!records.isEmpty()) {
            found.merge(key, records.getLast().entry().index(), Math::max);
          }
        }
      }
    } catch (IOException | UncheckedIOException e) {
      // Files are created and deleted during the scan; the next scan may find more.
      return found;
    }
    return found;
  }
}
