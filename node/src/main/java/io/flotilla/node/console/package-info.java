/** The read-only web console: its HTTP handler, and the history that each node keeps for it. */
@NullMarked
package io.flotilla.node.console;

import org.jspecify.annotations.NullMarked;
