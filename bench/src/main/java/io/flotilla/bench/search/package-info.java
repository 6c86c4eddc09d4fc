/** The documents, the indexes and the recovery measurements of the search benchmark. */
@NullMarked
package io.flotilla.bench.search;

import org.jspecify.annotations.NullMarked;
