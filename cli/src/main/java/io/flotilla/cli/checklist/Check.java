package io.flotilla.cli.checklist;

import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.archiving.ArchiveStatus;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The items of the checklist in docs/production.md#checklist. Released names never change. */
public enum Check {
  HEALTH("troubleshooting.md"),
  WRITES("migrating-from-redis.md#interruptions"),
  EVICTION("memory.md#eviction"),
  REPLICAS("scaling.md#how-many-nodes-and-shards"),
  ZONES("scaling.md#spread-replicas-across-zones"),
  MEMBERS("consistency.md#failure-model"),
  VERSION("upgrading.md#finalize-the-upgrade"),
  CLOCKS("troubleshooting.md#a-clock-is-off"),
  MEMORY("memory.md#size-the-heap"),
  DISK("production.md#disk"),
  FSYNC("production.md#disk"),
  OPEN_FILES("production.md#open-files"),
  MAPPINGS("memory.md#search-indexes"),
  TLS("security.md#tls"),
  CERTIFICATES("security.md#renew-certificates"),
  PASSWORDS("security.md#set-a-password"),
  TOKEN("security.md#the-cluster-secret"),
  BACKUP("backup.md");

  private final String section;

  Check(String section) {
    this.section = section;
  }

  /** Returns the section of the manual that explains the remedies. */
  public String manual() {
    return "docs/" + section;
  }

  /**
   * Returns at least one finding. Of those that pass, the first is the closest to its limit.
   *
   * @param archive null if the cluster did not report it
   */
  List<Finding> evaluate(ClusterStatus status, @Nullable ArchiveStatus archive) {
    return switch (this) {
      case HEALTH -> ClusterRules.health(status);
      case WRITES -> List.of(ClusterRules.writes(status.getMigration()));
      case EVICTION -> List.of(ClusterRules.eviction(status.getEvictionPolicy()));
      case REPLICAS -> List.of(ClusterRules.replicas(status));
      case ZONES -> List.of(ClusterRules.zones(status));
      case MEMBERS -> NodeRules.each(status, NodeRules::members);
      case VERSION -> ClusterRules.version(status);
      case CLOCKS -> ClusterRules.clocks(status);
      case MEMORY -> NodeRules.each(status, NodeRules::memory, NodeRules::spareHeapBytes);
      case DISK -> NodeRules.each(status, NodeRules::disk, node -> node.getDiskFreeBytes());
      case FSYNC ->
          NodeRules.each(status, NodeRules::fsync, node -> -node.getEnvironment().getFsyncMillis());
      case OPEN_FILES ->
          NodeRules.each(
              status, NodeRules::openFiles, node -> node.getEnvironment().getMaxOpenFiles());
      case MAPPINGS ->
          NodeRules.each(
              status, NodeRules::mappings, node -> node.getEnvironment().getMaxMappings());
      case TLS -> NodeRules.each(status, NodeRules::tls);
      case CERTIFICATES ->
          NodeRules.each(
              status,
              NodeRules::certificate,
              node -> node.getEnvironment().getCertificateSecondsLeft());
      case PASSWORDS -> NodeRules.each(status, NodeRules::passwords);
      case TOKEN -> NodeRules.each(status, NodeRules::token);
      case BACKUP ->
          Stream.concat(Stream.of(ClusterRules.backup(archive)), NodeRules.archives(status))
              .toList();
    };
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }
}
