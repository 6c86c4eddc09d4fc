/** Cuckoo filters and the CF commands. */
@NullMarked
package io.flotilla.statemachine.modules.cuckoo;

import org.jspecify.annotations.NullMarked;
