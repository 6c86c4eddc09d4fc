/**
 * Moves slots between shards (ARCHITECTURE §9). {@link io.flotilla.node.migration.SlotOperations}
 * writes down what an operator wants; the leader of each shard that gives slots works it off with a
 * {@code SlotMover}.
 */
@NullMarked
package io.flotilla.node.migration;

import org.jspecify.annotations.NullMarked;
