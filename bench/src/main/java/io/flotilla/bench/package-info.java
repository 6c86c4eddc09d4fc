/**
 * Benchmarks that compare Flotilla node processes with redis-server on the same host in the same
 * run.
 */
@NullMarked
package io.flotilla.bench;

import org.jspecify.annotations.NullMarked;
