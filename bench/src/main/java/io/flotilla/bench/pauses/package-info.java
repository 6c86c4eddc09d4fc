/** Attributes slow requests to what the nodes' flight recordings show at the same time. */
@NullMarked
package io.flotilla.bench.pauses;

import org.jspecify.annotations.NullMarked;
