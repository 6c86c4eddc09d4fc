/** Command replies, independent of their RESP2 or RESP3 encoding. */
@NullMarked
package io.flotilla.statemachine.reply;

import org.jspecify.annotations.NullMarked;
