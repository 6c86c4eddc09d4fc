package io.flotilla.search.index;

/**
 * The size of one replica's index.
 *
 * @param failures the keys whose current values cannot be indexed
 */
public record IndexStats(long documents, long failures, long fileBytes) {}
