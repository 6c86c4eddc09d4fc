/**
 * Chaos runs: run workloads against a cluster while injecting faults, then check the histories and
 * write a report.
 */
@NullMarked
package io.flotilla.chaos.harness;

import org.jspecify.annotations.NullMarked;
