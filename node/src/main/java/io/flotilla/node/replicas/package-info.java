/** Creation and removal of a node's replicas, and decorators for their state machines. */
@NullMarked
package io.flotilla.node.replicas;

import org.jspecify.annotations.NullMarked;
