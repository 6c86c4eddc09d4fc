/**
 * Bitmap commands, which treat strings as bit arrays: single bits, counts, searches, bitwise
 * operations and bit fields.
 */
@NullMarked
package io.flotilla.statemachine.commands.bitmaps;

import org.jspecify.annotations.NullMarked;
