/** Sends the costliest cases of every command to node processes with a small heap. */
@NullMarked
package io.flotilla.chaos.amplification;

import org.jspecify.annotations.NullMarked;
