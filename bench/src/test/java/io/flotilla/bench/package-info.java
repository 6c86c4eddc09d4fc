/** Tests of the benchmark harness's own logic, not of performance. */
@NullMarked
package io.flotilla.bench;

import org.jspecify.annotations.NullMarked;
