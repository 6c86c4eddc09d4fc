/**
 * JMH microbenchmarks of data structures and codecs. JMH's generator extends these classes, so they
 * are public and not final.
 */
@NullMarked
package io.flotilla.bench.jmh;

import org.jspecify.annotations.NullMarked;
