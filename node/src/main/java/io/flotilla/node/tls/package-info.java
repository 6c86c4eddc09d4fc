/**
 * TLS for the node's ports: certificate loading and reloading, and authentication of connections.
 */
@NullMarked
package io.flotilla.node.tls;

import org.jspecify.annotations.NullMarked;
