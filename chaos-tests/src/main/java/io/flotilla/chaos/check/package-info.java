/** History checkers: linearizability, list-append, and the invariants of individual workloads. */
@NullMarked
package io.flotilla.chaos.check;

import org.jspecify.annotations.NullMarked;
