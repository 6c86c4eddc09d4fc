package io.flotilla.node.metadata;

import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.ShardStateMachine;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The highest metadata log indexes that a lone survivor's shards have seen.
 *
 * <p>Versions of settings and libraries, and numbers of migrations, are indexes of the metadata
 * log, and a shard ignores any that is not above its own. If the survivor's metadata replica lagged
 * behind its shards, the recovered log would use those indexes again. It must continue above them.
 * The same holds for the epochs of slots, which the metadata counts separately.
 */
public record UnsafeRecoveryVersions(long settings, long libraries, long migration, long epoch) {
  /** Before any shard is included. */
  public static final UnsafeRecoveryVersions NONE = new UnsafeRecoveryVersions(0, 0, 0, 0);

  /** These versions, raised to those of the shard. */
  public UnsafeRecoveryVersions including(ShardStateMachine shard) {
    return new UnsafeRecoveryVersions(
        Math.max(settings, shard.settingsVersion()),
        Math.max(libraries, shard.librariesVersion()),
        Math.max(migration, shard.moves().lastNumber()),
        Math.max(epoch, shard.moves().highestEpoch()));
  }

  /**
   * Returns operator-facing names of the state that a shard has in a newer version than the
   * metadata.
   */
  public List<String> newerThan(MetadataState state) {
    List<String> newer = new ArrayList<>();
    if (settings > state.getSettingsVersion()) {
      newer.add("settings");
    }
    if (libraries > state.getLibrariesVersion()) {
      newer.add("function libraries");
    }
    return newer;
  }

  /**
   * The same metadata under a version above all that the shards have seen, so that {@link
   * ShardMetadataSync} sends them its settings and libraries again. An equal version is raised too:
   * the survivor's entry at that index may be one that was never committed.
   *
   * @param lastIndex the end of the metadata log
   * @return empty if no version needs to change; else the log must continue at the state's version
   */
  public Optional<MetadataState> renumber(MetadataState state, long lastIndex) {
    long version = Math.max(Math.max(settings, libraries), Math.max(migration, lastIndex)) + 1;
    boolean ofSettings = settings > 0 && settings >= state.getSettingsVersion();
    boolean ofLibraries = libraries > 0 && libraries >= state.getLibrariesVersion();
    if (!ofSettings && !ofLibraries && migration <= lastIndex && epoch <= state.getEpoch()) {
      return Optional.empty();
    }
    return Optional.of(
        state.toBuilder()
            .setVersion(version)
            .setEpoch(Math.max(epoch, state.getEpoch()))
            .setSettingsVersion(ofSettings ? version : state.getSettingsVersion())
            .setLibrariesVersion(ofLibraries ? version : state.getLibrariesVersion())
            .build());
  }
}
