/** Blocking commands, which suspend their client until the requested data is available. */
@NullMarked
package io.flotilla.node.blocking;

import org.jspecify.annotations.NullMarked;
