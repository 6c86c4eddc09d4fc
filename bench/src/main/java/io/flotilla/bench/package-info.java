/**
 * Benchmarks that compare Flotilla node processes with redis-server on the same host in the same
 * run. They apply the workloads in {@code load} to the targets in {@code server}.
 */
@NullMarked
package io.flotilla.bench;

import org.jspecify.annotations.NullMarked;
