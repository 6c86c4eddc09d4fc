package io.flotilla.node.archive.recovery;

import io.flotilla.proto.metadata.ArchiveConfig.Position;
import io.flotilla.proto.metadata.MetadataState;

/**
 * What the last {@code archive sync} promised to be recoverable.
 *
 * @param state the first recorded metadata that has its positions
 */
record LastSync(MetadataState state) {
  static final LastSync NONE = new LastSync(MetadataState.getDefaultInstance());

  /** Takes in the metadata record with the next higher version. */
  LastSync then(MetadataState next) {
    return next.getArchive().getSyncedCount() == 0
            || next.getArchive().getSyncedList().equals(state.getArchive().getSyncedList())
        ? this
        : new LastSync(next);
  }

  boolean followsRemovalOf(ShardLog log) {
    return state.getRemovedShardsList().stream()
        .anyMatch(shard -> shard.getGroupId().equals(log.groupId()));
  }

  /** Returns the last index of this log that the sync covers; -1 if there is none. */
  long indexIn(ShardLog log) {
    return followsRemovalOf(log)
        ? log.lastIndex()
        : state.getArchive().getSyncedList().stream()
            .filter(position -> position.getGroupId().equals(log.groupId()))
            .mapToLong(Position::getIndex)
            .map(index -> Math.min(index, log.lastIndex()))
            .findAny()
            .orElse(-1);
  }
}
