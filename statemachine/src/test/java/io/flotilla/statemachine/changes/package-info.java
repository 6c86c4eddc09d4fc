/** Tests of change records and their merge, and the model of a Redis replica that others share. */
@NullMarked
package io.flotilla.statemachine.changes;

import org.jspecify.annotations.NullMarked;
