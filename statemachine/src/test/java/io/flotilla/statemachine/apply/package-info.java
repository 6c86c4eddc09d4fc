/** Tests the shard state machine entry by entry. */
@NullMarked
package io.flotilla.statemachine.apply;

import org.jspecify.annotations.NullMarked;
