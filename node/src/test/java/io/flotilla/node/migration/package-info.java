/** Moves of slots between bare machines. */
@NullMarked
package io.flotilla.node.migration;

import org.jspecify.annotations.NullMarked;
