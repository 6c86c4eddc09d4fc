/** The JSON form of the messages, which the CLI prints and the console reads. */
@NullMarked
package io.flotilla.proto.json;

import org.jspecify.annotations.NullMarked;
