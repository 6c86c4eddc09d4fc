/** The steps of a transaction across shards, their results, and their encoding as commands. */
@NullMarked
package io.flotilla.statemachine.transactions;

import org.jspecify.annotations.NullMarked;
