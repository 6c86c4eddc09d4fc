package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.MetadataState;
import org.jspecify.annotations.Nullable;

/**
 * Creates the results of metadata entries, and tracks the version that each result carries: the
 * index of the last entry that changed anything.
 */
final class ApplyResultFactory {
  private long version;

  /** Records that the entry at this index changed the state. */
  ApplyResult applied(long index) {
    version = index;
    return new ApplyResult.Applied(version);
  }

  ApplyResult appliedUnless(@Nullable String blocker, long index) {
    return blocker == null ? applied(index) : conflict(blocker);
  }

  ApplyResult already() {
    return new ApplyResult.Already(version);
  }

  ApplyResult conflict(String reason) {
    return new ApplyResult.Conflict(version, reason);
  }

  ApplyResult invalid(String reason) {
    return new ApplyResult.Invalid(version, reason);
  }

  long version() {
    return version;
  }

  void save(MetadataState.Builder state) {
    state.setVersion(version);
  }

  void restore(MetadataState state) {
    version = state.getVersion();
  }
}
