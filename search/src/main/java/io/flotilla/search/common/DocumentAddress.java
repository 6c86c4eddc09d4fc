package io.flotilla.search.common;

/**
 * The location of a row's content.
 *
 * @param part the position of its shard's result among those that were merged
 * @param number its number in that shard's view
 */
public record DocumentAddress(int part, int number) {}
