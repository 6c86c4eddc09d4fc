/** Starts the node processes of tests, chaos runs, conformance runs, fuzzers and benchmarks. */
@NullMarked
package io.flotilla.testing.launch;

import org.jspecify.annotations.NullMarked;
