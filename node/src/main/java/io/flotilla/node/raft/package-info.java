/**
 * Implements the interfaces of {@link io.flotilla.node.proposal} on Apache Ratis. No other package
 * depends on {@code org.apache.ratis}.
 */
@NullMarked
package io.flotilla.node.raft;

import org.jspecify.annotations.NullMarked;
