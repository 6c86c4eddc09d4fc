/** The data command groups. No group depends on another. */
@NullMarked
package io.flotilla.statemachine.commands;

import org.jspecify.annotations.NullMarked;
