/**
 * Histories of client operations, with their invocations and completions: the input of the
 * checkers.
 */
@NullMarked
package io.flotilla.chaos.history;

import org.jspecify.annotations.NullMarked;
