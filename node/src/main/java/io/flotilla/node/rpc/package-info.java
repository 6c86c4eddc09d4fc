/**
 * The gRPC calls that a node makes to other nodes' admin ports, and the types that they share with
 * the services in {@code node.admin}: {@code LocalNode} for operations on this node, and {@code
 * AdminException} with its mapping to gRPC statuses.
 */
@NullMarked
package io.flotilla.node.rpc;

import org.jspecify.annotations.NullMarked;
