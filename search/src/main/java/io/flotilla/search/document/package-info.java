/** Converts hashes and JSON values to Lucene documents, and reads those documents. */
@NullMarked
package io.flotilla.search.document;

import org.jspecify.annotations.NullMarked;
