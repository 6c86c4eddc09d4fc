/** Workloads: the operations that clients run during a chaos run, and the checker for each. */
@NullMarked
package io.flotilla.chaos.workload;

import org.jspecify.annotations.NullMarked;
