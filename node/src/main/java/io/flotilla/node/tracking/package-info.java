/** Client-side caching: which client keeps which keys, and telling it when they change. */
@NullMarked
package io.flotilla.node.tracking;

import org.jspecify.annotations.NullMarked;
