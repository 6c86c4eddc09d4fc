/** Scalable Bloom filters and the BF commands. */
@NullMarked
package io.flotilla.statemachine.modules.bloom;

import org.jspecify.annotations.NullMarked;
