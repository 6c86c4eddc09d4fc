/**
 * Load generators, data sets and the measurements that they produce. Depends on {@code server}, but
 * not on the benchmarks.
 */
@NullMarked
package io.flotilla.bench.load;

import org.jspecify.annotations.NullMarked;
