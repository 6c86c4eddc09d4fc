package io.flotilla.cli.checklist;

import static io.flotilla.cli.output.CellFormat.bytes;

import io.flotilla.cli.client.DurationText;
import io.flotilla.proto.admin.ArchiveLocation;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.NodeEnvironment;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;

/** The checks that each node must pass. docs/production.md explains their limits. */
final class NodeRules {
  static final String REPEAT = "Run the check again in a few seconds.";

  private static final String MOVE_ARCHIVE =
      "Run `flotilla archive start` with an S3 bucket or a directory on other storage.";
  private static final String RESTART = ", and restart the nodes one at a time.";

  /** The rule of docs/memory.md#size-the-heap: 1.5 times the data, and this much. */
  private static final long BASE_HEAP_BYTES = 600_000_000;

  /** The rule of docs/production.md#disk. */
  private static final int DISK_PER_DATA_BYTE = 5;

  private static final int DISK_PER_INDEX_BYTE = 3;
  private static final long DISK_PER_REPLICA_BYTES = 512L << 20;

  /** As in the alert FlotillaDiskNearlyFull. */
  private static final int MIN_FREE_DISK_PERCENT = 20;

  private static final int FSYNC_TARGET_MILLIS = 10;

  /** From this latency on, a node can count as unfit to lead. */
  private static final int SLOW_FSYNC_MILLIS = 50;

  /** Twice what open search indexes may take. */
  private static final int MIN_MAPPINGS = 32_768;

  /** As in {@code flotilla cert list}. */
  private static final Duration RENEWAL_PERIOD = Duration.ofDays(30);

  private NodeRules() {}

  static List<Finding> each(ClusterStatus status, Function<NodeStatus, Finding> rule) {
    return each(status, rule, node -> 0);
  }

  /**
   * Applies the rule to the nodes that report their environment, and merges equal findings.
   *
   * @param margin orders the findings, so that the node that is closest to the limit comes first
   */
  static List<Finding> each(
      ClusterStatus status, Function<NodeStatus, Finding> rule, ToLongFunction<NodeStatus> margin) {
    Map<Finding, List<String>> names = new LinkedHashMap<>();
    for (NodeStatus node :
        status.getNodesList().stream().sorted(Comparator.comparingLong(margin)).toList()) {
      Finding finding = node.hasEnvironment() ? rule.apply(node) : notReported(node);
      names.computeIfAbsent(finding, unused -> new ArrayList<>()).add(node.getName());
    }
    return names.entrySet().stream()
        .map(entry -> entry.getKey().on(entry.getValue().stream().sorted().toList()))
        .toList();
  }

  static Finding notReported(NodeStatus node) {
    if (!node.getReachable()) {
      return Finding.unknown("unreachable", "Start the node, or repair the network to it.");
    }
    return node.getPhase() == NodePhase.NODE_PHASE_LOADING
        ? Finding.unknown("still starting", REPEAT)
        : Finding.unknown("not reported by version " + node.getVersion(), "Upgrade the node.");
  }

  static Finding members(NodeStatus node) {
    return node.getEnvironment().getHasInitialMembers()
        ? Finding.failure(
            "cluster.members is set, so nodes that lose their disks can form a second cluster",
            "Remove cluster.members. If it is an environment variable, also restart the node.")
        : Finding.pass("cluster.members is not set");
  }

  static Finding memory(NodeStatus node) {
    NodeEnvironment host = node.getEnvironment();
    String heap = "a heap of " + bytes(node.getHeapMaxBytes());
    String total =
        "%s needs %s of the %s in the container or host"
            .formatted(heap, bytes(host.getMemoryNeededBytes()), bytes(host.getMemoryLimitBytes()));
    if (host.getMemoryNeededBytes() > host.getMemoryLimitBytes()) {
      return Finding.failure(
          total,
          "Raise the memory limit, or set FLOTILLA_NODE_OPTS=-XX:MaxRAMPercentage=60 without -Xmx"
              + RESTART);
    }
    return spareHeapBytes(node) < 0
        ? Finding.warning(
            "%s is below the %s that %s of data should have"
                .formatted(heap, bytes(advisedHeapBytes(node)), bytes(host.getDataBytes())),
            "Add nodes, or raise the heap in FLOTILLA_NODE_OPTS to 60% of a larger host" + RESTART)
        : Finding.pass(total);
  }

  static long spareHeapBytes(NodeStatus node) {
    return node.getHeapMaxBytes() - advisedHeapBytes(node);
  }

  private static long advisedHeapBytes(NodeStatus node) {
    return node.getEnvironment().getDataBytes() / 2 * 3 + BASE_HEAP_BYTES;
  }

  static Finding disk(NodeStatus node) {
    NodeEnvironment host = node.getEnvironment();
    String location = "the data directory is on " + host.getFileSystem();
    String move = "Replace the node with one whose node.directory is on a persistent volume.";
    if (Set.of("tmpfs", "ramfs").contains(host.getFileSystem())) {
      return Finding.failure(location + ", which a reboot erases", move);
    }
    if (host.getFileSystem().equals("overlay")) {
      return Finding.failure(location + ", which is deleted with its container", move);
    }
    long totalBytes = node.getDiskTotalBytes();
    if (totalBytes == 0) {
      return Finding.unknown("the volume reports no size", "Check its free space with df.");
    }
    long advisedBytes =
        DISK_PER_DATA_BYTE * host.getDataBytes()
            + DISK_PER_INDEX_BYTE * host.getIndexBytes()
            + DISK_PER_REPLICA_BYTES * node.getReplicaOfCount();
    String detail =
        "%s of %s free; the data may take %s"
            .formatted(bytes(node.getDiskFreeBytes()), bytes(totalBytes), bytes(advisedBytes));
    String remedy = "Enlarge the volume, or remove files outside the data directory.";
    if (node.getShortOfList().contains("disk")) {
      return Finding.failure(detail, remedy);
    }
    if (host.getArchiveLocation() == ArchiveLocation.ARCHIVE_LOCATION_DATA_VOLUME) {
      return Finding.warning(
          "the archive fills the data's volume, and is lost with it", MOVE_ARCHIVE);
    }
    long reserveBytes = totalBytes / 100 * MIN_FREE_DISK_PERCENT;
    return node.getDiskFreeBytes() < reserveBytes || totalBytes - advisedBytes < reserveBytes
        ? Finding.warning(detail + ", and " + MIN_FREE_DISK_PERCENT + "% should stay free", remedy)
        : Finding.pass(detail);
  }

  /** Returns only the findings that do not pass. The disk check covers a shared volume. */
  static Stream<Finding> archives(ClusterStatus status) {
    return status.getNodesList().stream()
        .flatMap(node ->
            (switch (node.getEnvironment().getArchiveLocation()) {
                  case ARCHIVE_LOCATION_DATA_DIRECTORY ->
                      Stream.of(
                          Finding.failure(
                              "the archive is inside the data directory", MOVE_ARCHIVE));
                  case ARCHIVE_LOCATION_UNKNOWN ->
                      Stream.of(
                          Finding.unknown(
                              "cannot examine the archive's directory",
                              "Mount it on every node. " + REPEAT));
                  default -> Stream.<Finding>empty();
                })
                .map(finding -> finding.on(List.of(node.getName()))));
  }

  static Finding fsync(NodeStatus node) {
    int millis = node.getEnvironment().getFsyncMillis();
    if (millis < 0) {
      return Finding.unknown(
          "not measured yet", REPEAT + " If this persists, read the node's log.");
    }
    String detail = "75% of recent fsyncs took less than " + (millis + 1L) + " ms";
    if (millis < FSYNC_TARGET_MILLIS) {
      return Finding.pass(detail);
    }
    detail = "25% of recent fsyncs took " + millis + " ms or more";
    String remedy =
        "Give node.directory an SSD of its own, or more IOPS, to stay below %d ms."
            .formatted(FSYNC_TARGET_MILLIS);
    return millis < SLOW_FSYNC_MILLIS
        ? Finding.warning(detail, remedy)
        : Finding.failure(detail, remedy);
  }

  static Finding openFiles(NodeStatus node) {
    NodeEnvironment host = node.getEnvironment();
    long needed = host.getNeededOpenFiles();
    if (needed == 0) {
      return Finding.unknown("the node does not report the files that it needs", "Upgrade it.");
    }
    String detail =
        "the limit is %d; the node needs %d, and maxclients is %d"
            .formatted(host.getMaxOpenFiles(), needed, host.getMaxClients());
    return host.getMaxOpenFiles() >= needed
        ? Finding.pass(detail)
        : Finding.failure(
            detail,
            "Raise the hard limit (systemd: LimitNOFILE; Docker: --ulimit nofile; shell: ulimit -n)"
                + " or lower client.max-connections"
                + RESTART);
  }

  static Finding mappings(NodeStatus node) {
    long limit = node.getEnvironment().getMaxMappings();
    if (limit == 0) {
      return Finding.unknown(
          "cannot read vm.max_map_count", "On a system other than Linux, use --skip mappings.");
    }
    String detail = "vm.max_map_count is " + limit;
    return limit >= MIN_MAPPINGS
        ? Finding.pass(detail)
        : Finding.failure(
            detail + ", below " + MIN_MAPPINGS,
            "Run `sysctl -w vm.max_map_count=65530` on the host, and add it to /etc/sysctl.d.");
  }

  static Finding tls(NodeStatus node) {
    NodeEnvironment host = node.getEnvironment();
    List<String> modes = List.of(host.getTlsClients(), host.getTlsNodes());
    String detail =
        "tls.clients is %s, tls.nodes is %s".formatted(host.getTlsClients(), host.getTlsNodes());
    if (!modes.stream().allMatch("required"::equals)) {
      return Finding.failure(
          detail,
          "Create certificates with `flotilla cert`, and take both settings through accepted and"
              + " used to required, with a rolling restart for each step.");
    }
    return node.getHttp().getPort() != 0 && !node.getHttpTls()
        ? Finding.warning(
            "the console receives the admin token without TLS", "Set tls.http" + RESTART)
        : Finding.pass(detail);
  }

  static Finding certificate(NodeStatus node) {
    long seconds = node.getEnvironment().getCertificateSecondsLeft();
    String remedy =
        "Run `flotilla cert create-node --overwrite` or use your CA, and replace the node's files.";
    if (seconds == 0) {
      return Finding.pass("no certificate is in use");
    }
    if (seconds < 0) {
      return Finding.failure("expired " + DurationText.ofSeconds(-seconds) + " ago", remedy);
    }
    String detail = "expires in " + DurationText.ofSeconds(seconds);
    return seconds < RENEWAL_PERIOD.toSeconds()
        ? Finding.warning(detail, remedy)
        : Finding.pass(detail);
  }

  static Finding passwords(NodeStatus node) {
    NodeEnvironment host = node.getEnvironment();
    List<String> open = new ArrayList<>();
    List<String> remedies = new ArrayList<>();
    if (host.getOpenUsers() > 0) {
      open.add(host.getOpenUsers() == 1 ? "1 user" : host.getOpenUsers() + " users");
      remedies.add(
          "Run CONFIG SET requirepass for the default user, and ACL SETUSER for any other that ACL"
              + " LIST shows with nopass.");
    }
    if (host.getSentinelOpen()) {
      open.add("the Sentinel port");
      remedies.add("Set sentinel.password-file" + RESTART);
    }
    return open.isEmpty()
        ? Finding.pass("every client needs a password or a certificate")
        : Finding.failure(
            "no password for " + String.join(" and ", open), String.join(" ", remedies));
  }

  static Finding token(NodeStatus node) {
    return node.getEnvironment().getTokenRequired()
        ? Finding.pass("operators and nodes need the admin token")
        : Finding.failure(
            "the Raft and peer ports accept callers without the admin token",
            "Set admin.token-file with peers.authentication: accepted, and then remove the latter,"
                + " with a rolling restart for each step.");
  }
}
