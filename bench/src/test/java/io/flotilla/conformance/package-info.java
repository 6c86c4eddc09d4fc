/** Tests for parsing and scoring the suite's output. */
@NullMarked
package io.flotilla.conformance;

import org.jspecify.annotations.NullMarked;
