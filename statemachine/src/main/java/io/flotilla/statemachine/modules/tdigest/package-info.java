/** T-digests and the TDIGEST commands. */
@NullMarked
package io.flotilla.statemachine.modules.tdigest;

import org.jspecify.annotations.NullMarked;
