package io.flotilla.node.server;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.descriptors.DescriptorPlan;
import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.DiskProbe;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.heap.ProcessMemory;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.node.tls.NodeTls;
import io.flotilla.proto.admin.NodeEnvironment;
import io.flotilla.proto.nodes.LocalStatusResponse.LocalIndex;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Locale;

/**
 * Reports the facts about a node's host and settings that {@code flotilla check} evaluates. Every
 * status includes them, so none may wait for the data directory's disk. Thread-safe.
 */
record EnvironmentReporter(
    NodeConfig config,
    ProcessMemory process,
    NodeMemory memory,
    DiskGuard disk,
    DiskProbe probe,
    NodeTls tls,
    ClusterSecret secret,
    ClientServer clients,
    InitialMembersCheck members,
    ArchiveLocator archive) {
  private static final Path MAX_MAP_COUNT = Path.of("/proc/sys/vm/max_map_count");

  NodeEnvironment report(List<LocalIndex> indexes) {
    boolean needsCertificate = tls.requiresClientCertificates();
    DescriptorPlan files = clients.sessionContext().descriptors().plan();
    int maxClients = clients.sessionContext().settings().maxClients();
    return NodeEnvironment.newBuilder()
        .setMemoryLimitBytes(process.limitBytes())
        .setMemoryNeededBytes(process.neededBytes())
        .setDataBytes(memory.dataLimit().usedBytes())
        .setIndexBytes(indexes.stream().mapToLong(index -> index.getStatus().getFileBytes()).sum())
        .setFileSystem(disk.fileSystem())
        .setFsyncMillis(probe.recentMillis().orElse(-1))
        .setMaxOpenFiles(files.limit())
        .setNeededOpenFiles(files.neededFiles(Math.max(maxClients, files.configuredClients())))
        .setMaxMappings(maxMappings())
        .setMaxClients(maxClients)
        .setTlsClients(config.of(ConfigKeys.TLS_CLIENTS).name().toLowerCase(Locale.ROOT))
        .setTlsNodes(config.of(ConfigKeys.TLS_NODES).name().toLowerCase(Locale.ROOT))
        .setCertificateSecondsLeft(certificateSecondsLeft())
        .setOpenUsers(needsCertificate ? 0 : clients.usersWithoutPassword())
        .setSentinelOpen(
            !needsCertificate
                && !config.of(ConfigKeys.LISTEN_SENTINEL).isEmpty()
                && config.of(ConfigKeys.SENTINEL_PASSWORD_FILE).isEmpty())
        .setTokenRequired(secret.isRequired())
        .setHasInitialMembers(members.areListed())
        .setArchiveLocation(archive.location())
        .build();
  }

  private long certificateSecondsLeft() {
    if (!tls.hasCertificates()) {
      return 0;
    }
    long seconds = tls.expiresSeconds() - Instant.now().getEpochSecond();
    return seconds == 0 ? -1 : seconds;
  }

  /** Reads lines, because this file ends after the first read, which must therefore be buffered. */
  private static long maxMappings() {
    try {
      return Long.parseLong(String.join("", Files.readAllLines(MAX_MAP_COUNT)).strip());
    } catch (IOException | NumberFormatException notLinux) {
      return 0;
    }
  }
}
