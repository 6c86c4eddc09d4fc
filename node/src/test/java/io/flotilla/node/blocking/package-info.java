/** Tests of blocked clients, on a node whose shards have no Raft log. */
@NullMarked
package io.flotilla.node.blocking;

import org.jspecify.annotations.NullMarked;
