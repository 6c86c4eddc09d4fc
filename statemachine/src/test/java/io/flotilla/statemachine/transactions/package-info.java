/** Tests of the encoding of transaction steps. */
@NullMarked
package io.flotilla.statemachine.transactions;

import org.jspecify.annotations.NullMarked;
