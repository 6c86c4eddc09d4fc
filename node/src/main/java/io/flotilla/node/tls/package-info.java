/**
 * TLS on each of the node's ports: its certificates, read again when they change, and who is let
 * in.
 */
@NullMarked
package io.flotilla.node.tls;

import org.jspecify.annotations.NullMarked;
