/** Tests of a cluster's behavior under faults and invalid input. */
@NullMarked
package io.flotilla.chaos.faults;

import org.jspecify.annotations.NullMarked;
