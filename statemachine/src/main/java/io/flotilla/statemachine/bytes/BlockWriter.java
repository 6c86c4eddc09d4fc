package io.flotilla.statemachine.bytes;

import java.util.function.Consumer;

/** Writes strings with their lengths, like {@link ByteSink#block}, but may share the long ones. */
@FunctionalInterface
public interface BlockWriter extends Consumer<byte[]> {
  /** Writes a string in pages. By default, it is copied to the sink of the enclosing encoding. */
  default void acceptPages(PagedBytes pages, ByteSink sink) {
    sink.varint(pages.length());
    pages.forEachRun(0, pages.length(), sink::raw);
  }
}
