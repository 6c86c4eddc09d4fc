/**
 * Generates the tables of the performance page and the README from the JSON file of {@code
 * bin/bench all}.
 */
@NullMarked
package io.flotilla.bench.publish;

import org.jspecify.annotations.NullMarked;
