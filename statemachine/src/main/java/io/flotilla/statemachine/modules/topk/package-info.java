/** Top-K sketches and the TOPK commands. */
@NullMarked
package io.flotilla.statemachine.modules.topk;

import org.jspecify.annotations.NullMarked;
