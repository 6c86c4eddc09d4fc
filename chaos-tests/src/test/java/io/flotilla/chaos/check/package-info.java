/** Tests of the checkers: known verdicts, brute force, generated histories and mutation. */
@NullMarked
package io.flotilla.chaos.check;

import org.jspecify.annotations.NullMarked;
