/** A raw RESP client: each request is sent once, and replies are returned uninterpreted. */
@NullMarked
package io.flotilla.chaos.resp;

import org.jspecify.annotations.NullMarked;
