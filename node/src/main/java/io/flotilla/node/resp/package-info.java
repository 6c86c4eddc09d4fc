/**
 * The Redis protocol on sockets: the Netty pipeline, the request decoder, the RESP2 and RESP3
 * encoder, and the limits that keep clients, individually or together, from exhausting the node's
 * memory.
 */
@NullMarked
package io.flotilla.node.resp;

import org.jspecify.annotations.NullMarked;
