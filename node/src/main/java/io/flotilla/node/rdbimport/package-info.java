/** Imports the keys of Redis RDB files into the shards, through each shard's current leader. */
@NullMarked
package io.flotilla.node.rdbimport;

import org.jspecify.annotations.NullMarked;
