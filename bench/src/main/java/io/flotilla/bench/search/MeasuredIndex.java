package io.flotilla.bench.search;

import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/** An index of one {@link Corpus}. Searches fetch their documents, and return their numbers. */
public interface MeasuredIndex extends Closeable {
  /** The most documents that a search returns. */
  int RESULTS = 10;

  /** Writes each document with its number as its ID, and returns once all are searchable. */
  void load() throws IOException;

  /** Waits until the background work has ended, and returns the {@code nanoTime} of its end. */
  long settle() throws IOException;

  /** Returns the size of one copy of the index. */
  long fileBytes() throws IOException;

  /** Replaces a document by the one with another ID. Every later search sees it. */
  void replace(int number, int id) throws IOException;

  List<Integer> findId(int id) throws IOException;

  List<Integer> findWords(String first, String second) throws IOException;

  List<Integer> findNearest(float[] vector) throws IOException;
}
