/** The RESP client and the redis-server launcher of all tests and benchmarks. */
@NullMarked
package io.flotilla.testing.redis;

import org.jspecify.annotations.NullMarked;
