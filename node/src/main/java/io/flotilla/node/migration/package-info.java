/**
 * Moves slots between shards (docs/internals/cluster.md#slot-migration). {@link
 * io.flotilla.node.migration.SlotOperations} records an operator's request; the leader of each
 * source shard executes it with a {@code SlotMover}.
 */
@NullMarked
package io.flotilla.node.migration;

import org.jspecify.annotations.NullMarked;
