/** Schedules periodic work so that an idle node rarely wakes. Depends on no other package. */
@NullMarked
package io.flotilla.node.timing;

import org.jspecify.annotations.NullMarked;
