/**
 * Compares the digests that a group's replicas compute at a CHECK entry, periodically ({@code
 * DivergenceDetector}) or on an operator's request ({@code ReplicaVerification}). See
 * docs/internals/replication.md#divergence-detection.
 */
@NullMarked
package io.flotilla.node.consistency;

import org.jspecify.annotations.NullMarked;
