/** Transcripts: human-readable, executable files of client commands and their expected replies. */
@NullMarked
package io.flotilla.statemachine.transcripts;

import org.jspecify.annotations.NullMarked;
