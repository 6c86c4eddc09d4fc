/** Bounded queues and threads for the work that clients start. Depends on no other package. */
@NullMarked
package io.flotilla.node.work;

import org.jspecify.annotations.NullMarked;
