/** Clients that saturate or overload a cluster, and record how it serves meanwhile. */
@NullMarked
package io.flotilla.chaos.load;

import org.jspecify.annotations.NullMarked;
