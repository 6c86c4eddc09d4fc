/** Tests of the coordinator, on simulated shards. */
@NullMarked
package io.flotilla.statemachine.coordinator;

import org.jspecify.annotations.NullMarked;
