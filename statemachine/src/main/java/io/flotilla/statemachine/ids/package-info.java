/** The permanent IDs of nodes and shards. Every other package may use them. */
@NullMarked
package io.flotilla.statemachine.ids;

import org.jspecify.annotations.NullMarked;
