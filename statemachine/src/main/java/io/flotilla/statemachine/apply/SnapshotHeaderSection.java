package io.flotilla.statemachine.apply;

import io.flotilla.proto.snapshot.ShardHead;

/**
 * Section of the snapshot header, holding replicated state other than keys: slots, settings,
 * blocked clients, scripts, staged slots. Register a new section in {@link ShardState} to have it
 * saved, digested by CHECK and restored.
 *
 * <p>Equal states write equal fields. An empty section writes none, so snapshots contain no fields
 * that their feature level does not use.
 */
interface SnapshotHeaderSection {
  /** Writes this section's fields. */
  void save(ShardHead.Builder header);

  /**
   * Reads this section's fields. The section must be empty.
   *
   * @throws io.flotilla.statemachine.bytes.ByteSource.CorruptException if the fields are invalid
   */
  void restore(ShardHead header);
}
