/**
 * The gRPC services on the admin port: {@code AdminService} for operators and {@code
 * NodeRpcService} for other nodes. The clients of these services are in {@code node.rpc}.
 */
@NullMarked
package io.flotilla.node.admin;

import org.jspecify.annotations.NullMarked;
