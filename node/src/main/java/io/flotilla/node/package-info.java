/** The node process: creates, starts and stops the components in the required order. */
@NullMarked
package io.flotilla.node;

import org.jspecify.annotations.NullMarked;
