/** The key-value store, organized by hash slot: type checks, TTLs and versions for WATCH. */
@NullMarked
package io.flotilla.statemachine.keyspace;

import org.jspecify.annotations.NullMarked;
