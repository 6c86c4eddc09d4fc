/** Libraries of functions and texts of scripts, on their way from any node to every shard. */
@NullMarked
package io.flotilla.node.scripts;

import org.jspecify.annotations.NullMarked;
