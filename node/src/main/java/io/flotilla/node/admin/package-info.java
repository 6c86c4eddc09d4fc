/** The admin service and the node-to-node RPCs; the only package that uses gRPC. */
@NullMarked
package io.flotilla.node.admin;

import org.jspecify.annotations.NullMarked;
