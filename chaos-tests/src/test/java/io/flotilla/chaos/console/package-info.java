/** The web console in a real browser: its test, its measurements and its screenshot. */
@NullMarked
package io.flotilla.chaos.console;

import org.jspecify.annotations.NullMarked;
