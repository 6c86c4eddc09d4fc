/**
 * Black-box testing of clusters. The main sources contain the harness that {@code bin/chaos} runs:
 * clusters, workloads, faults, histories and checkers. They never import the code under test.
 */
@NullMarked
package io.flotilla.chaos;

import org.jspecify.annotations.NullMarked;
