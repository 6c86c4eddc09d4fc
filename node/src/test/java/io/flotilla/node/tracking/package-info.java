/** Tests of client-side caching. */
@NullMarked
package io.flotilla.node.tracking;

import org.jspecify.annotations.NullMarked;
