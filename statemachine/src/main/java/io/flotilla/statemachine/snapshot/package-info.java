/**
 * Versioned, chunked serialization of a shard's state by slot, for Raft snapshots, slot migrations
 * and digests.
 */
@NullMarked
package io.flotilla.statemachine.snapshot;

import org.jspecify.annotations.NullMarked;
