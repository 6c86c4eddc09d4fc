/** The commands that read an index: their options, each shard's part, and the merged reply. */
@NullMarked
package io.flotilla.search.request;

import org.jspecify.annotations.NullMarked;
