/** Monitors disk, heap and replicas, so that a node rejects work before it would fail. */
@NullMarked
package io.flotilla.node.guards;

import org.jspecify.annotations.NullMarked;
