/** Tests {@code flotilla follow} with real redis-server processes as sources. */
@NullMarked
package io.flotilla.chaos.follow;

import org.jspecify.annotations.NullMarked;
