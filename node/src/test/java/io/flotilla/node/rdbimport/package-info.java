/** Tests of imports against in-process state machines with injected network faults. */
@NullMarked
package io.flotilla.node.rdbimport;

import org.jspecify.annotations.NullMarked;
