package io.flotilla.node.backup;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.function.Consumer;

/** Produces RDB files of the whole cluster for Redis clients. They contain no users or settings. */
public interface RdbExport {
  /** What a file contains. */
  enum Content {
    ALL,
    FUNCTIONS,
    NOTHING
  }

  /**
   * Writes a file, and blocks until it is complete.
   *
   * @param output receives the file in chunks, and empty chunks while there is no data yet; an
   *     exception from it aborts the export
   */
  void write(Content content, Consumer<ByteString> output) throws IOException;
}
