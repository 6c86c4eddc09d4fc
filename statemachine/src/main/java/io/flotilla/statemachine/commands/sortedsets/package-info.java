/** The sorted set commands. */
@NullMarked
package io.flotilla.statemachine.commands.sortedsets;

import org.jspecify.annotations.NullMarked;
