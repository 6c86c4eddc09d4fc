/** Tests of the distribution of libraries and scripts to every shard. */
@NullMarked
package io.flotilla.node.scripts;

import org.jspecify.annotations.NullMarked;
