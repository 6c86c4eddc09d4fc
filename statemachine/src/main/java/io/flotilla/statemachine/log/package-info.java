/** The Raft log entry types and their codec. The format must stay readable forever. */
@NullMarked
package io.flotilla.statemachine.log;

import org.jspecify.annotations.NullMarked;
