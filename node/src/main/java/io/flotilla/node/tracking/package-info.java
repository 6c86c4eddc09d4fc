/**
 * Client-side caching: tracks which keys each client caches and sends invalidations when they
 * change.
 */
@NullMarked
package io.flotilla.node.tracking;

import org.jspecify.annotations.NullMarked;
