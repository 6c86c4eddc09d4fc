/** Clusters of real node processes, started through the same launcher that users run. */
@NullMarked
package io.flotilla.chaos.cluster;

import org.jspecify.annotations.NullMarked;
