package io.flotilla.cli.follow;

import io.flotilla.proto.metadata.LiveMigration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Everything that the modeled cluster and Redis server hold. All values are equal. */
final class ModelState {
  String clusterId = "c1";
  Set<String> clusterKeys = new TreeSet<>();
  LiveMigration migration = LiveMigration.getDefaultInstance();
  boolean isReachable = true;

  /** The stream that Redis is applying; empty if it is not connected. */
  String stream = "";

  Set<String> redisKeys = new TreeSet<>();
  String runId = "";
  String replid = "";
  String replid2 = "";
  long offset;
  long secondOffset = -1;

  /** Whether it names {@link #replid} in PSYNC. */
  boolean hasHistory;

  /** Without one, writes do not advance the offset. */
  boolean hasBacklog;

  boolean isPaused;

  /** Redis's settings, in memory and in its file. */
  Map<String, String> settings = new TreeMap<>();

  Map<String, String> file = new TreeMap<>();

  ModelState copy() {
    ModelState copy = new ModelState();
    copy.clusterId = clusterId;
    copy.clusterKeys = new TreeSet<>(clusterKeys);
    copy.migration = migration;
    copy.isReachable = isReachable;
    copy.stream = stream;
    copy.redisKeys = new TreeSet<>(redisKeys);
    copy.runId = runId;
    copy.replid = replid;
    copy.replid2 = replid2;
    copy.offset = offset;
    copy.secondOffset = secondOffset;
    copy.hasHistory = hasHistory;
    copy.hasBacklog = hasBacklog;
    copy.settings = new TreeMap<>(settings);
    copy.file = new TreeMap<>(file);
    return copy;
  }
}
