/** Distributes function libraries and scripts from any node to every shard. */
@NullMarked
package io.flotilla.node.scripts;

import org.jspecify.annotations.NullMarked;
