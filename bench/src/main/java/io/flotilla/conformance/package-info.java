/** Runs Redis's own test suite against a cluster and checks the result of each test by name. */
@NullMarked
package io.flotilla.conformance;

import org.jspecify.annotations.NullMarked;
