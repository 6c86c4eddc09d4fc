/** Tests of how libraries and texts reach every shard. */
@NullMarked
package io.flotilla.node.scripts;

import org.jspecify.annotations.NullMarked;
