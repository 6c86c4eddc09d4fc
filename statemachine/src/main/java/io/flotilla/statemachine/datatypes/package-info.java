/**
 * Data structures for strings, lists, hashes and the other types. They are independent of keys, key
 * expiration and replies.
 */
@NullMarked
package io.flotilla.statemachine.datatypes;

import org.jspecify.annotations.NullMarked;
