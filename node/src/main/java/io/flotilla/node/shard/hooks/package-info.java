/**
 * The interfaces through which a shard reaches the rest of the node: client connections, pub/sub
 * subscribers, client-side caches, clocks and memory accounting. The packages that implement them
 * do not need to depend on {@code node.shard}.
 */
@NullMarked
package io.flotilla.node.shard.hooks;

import org.jspecify.annotations.NullMarked;
