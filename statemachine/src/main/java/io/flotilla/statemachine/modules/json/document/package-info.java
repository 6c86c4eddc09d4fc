/** Immutable JSON values that share structure, and their text, CBOR and snapshot encodings. */
@NullMarked
package io.flotilla.statemachine.modules.json.document;

import org.jspecify.annotations.NullMarked;
