/**
 * The metadata state machine: the nodes, shards, slot owners, epochs, users, functions and settings
 * that the whole cluster agrees on.
 */
@NullMarked
package io.flotilla.statemachine.metadata;

import org.jspecify.annotations.NullMarked;
