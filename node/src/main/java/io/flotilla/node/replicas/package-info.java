/** The replicas that a node holds: how they are made and removed, and what wraps their machines. */
@NullMarked
package io.flotilla.node.replicas;

import org.jspecify.annotations.NullMarked;
