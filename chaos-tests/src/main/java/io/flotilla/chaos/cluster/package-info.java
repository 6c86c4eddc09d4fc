/** Clusters of real nodes, as processes or containers, and the networks and disks they use. */
@NullMarked
package io.flotilla.chaos.cluster;

import org.jspecify.annotations.NullMarked;
