/** Backs up the whole cluster to one file from a point-in-time snapshot, and restores it. */
@NullMarked
package io.flotilla.node.backup;

import org.jspecify.annotations.NullMarked;
