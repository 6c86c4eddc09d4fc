/** Secondary indexes and the {@code FT.*} queries, on Apache Lucene. */
@NullMarked
package io.flotilla.search;

import org.jspecify.annotations.NullMarked;
