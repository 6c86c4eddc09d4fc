/**
 * Routes commands: computes a {@link io.flotilla.node.routing.Route} from a command's slot, an
 * immutable cluster view and leader hints. Uses no sockets and never blocks.
 */
@NullMarked
package io.flotilla.node.routing;

import org.jspecify.annotations.NullMarked;
