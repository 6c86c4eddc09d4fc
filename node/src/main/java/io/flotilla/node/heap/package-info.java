/** Divides a node's heap among its uses. Depends on no other package. */
@NullMarked
package io.flotilla.node.heap;

import org.jspecify.annotations.NullMarked;
