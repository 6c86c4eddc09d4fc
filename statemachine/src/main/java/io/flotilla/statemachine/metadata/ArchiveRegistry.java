package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.command.FeatureLevel;

/**
 * The configuration of continuous backup. Every change is a compare-and-set, so a base that
 * completes late cannot undo a stop, or be recorded for another archive.
 */
final class ArchiveRegistry {
  /** Enough for the positions of several thousand shards. */
  private static final int MAX_BYTES = 512 * 1024;

  private final ApplyResultFactory results;
  private ArchiveConfig current = ArchiveConfig.getDefaultInstance();

  ArchiveRegistry(ApplyResultFactory results) {
    this.results = results;
  }

  ApplyResult put(long index, ArchiveConfig next, int featureLevel) {
    if (featureLevel < FeatureLevel.ARCHIVE) {
      return results.conflict("archiving requires feature level " + FeatureLevel.ARCHIVE);
    }
    if (next.getUrl().isEmpty()
        || next.getGeneration() <= 0
        || next.getBaseEveryMillis() <= 0
        || next.getUploadEveryMillis() <= 0
        || next.getRetainMillis() <= 0
        || next.getSerializedSize() > MAX_BYTES) {
      return results.invalid(
          "an archive requires a URL, a generation and a schedule, in at most "
              + MAX_BYTES
              + " bytes");
    }
    if (next.equals(current)) {
      return results.already();
    }
    if (next.getRevision() != current.getRevision() + 1
        || next.getGeneration() < current.getGeneration()) {
      return results.conflict("the archive's configuration has changed");
    }
    current = next;
    return results.applied(index);
  }

  void save(MetadataState.Builder state) {
    if (current.getRevision() != 0) {
      state.setArchive(current);
    }
  }

  void restore(MetadataState state) {
    current = state.getArchive();
  }
}
