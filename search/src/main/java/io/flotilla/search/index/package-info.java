/** One replica's Lucene index: its writer, its views, reconciliation and merges. */
@NullMarked
package io.flotilla.search.index;

import org.jspecify.annotations.NullMarked;
