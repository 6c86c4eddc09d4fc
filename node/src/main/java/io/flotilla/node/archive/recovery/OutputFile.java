package io.flotilla.node.archive.recovery;

import io.flotilla.proto.recovery.RecoveryFailure.Kind;
import io.flotilla.statemachine.rdb.RdbSink;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** A private local file whose write errors, such as a full disk, name the remedy. */
final class OutputFile implements RdbSink, AutoCloseable {
  private static final int BUFFER_BYTES = 256 * 1024;

  private final Path path;
  private final String remedy;
  private final OutputStream out;

  private OutputFile(Path path, String remedy) throws RecoveryException {
    this.path = path;
    this.remedy = remedy;
    try {
      this.out =
          new BufferedOutputStream(
              Channels.newOutputStream(
                  Files.newByteChannel(
                      path,
                      Set.of(
                          StandardOpenOption.CREATE,
                          StandardOpenOption.TRUNCATE_EXISTING,
                          StandardOpenOption.WRITE),
                      PosixFilePermissions.asFileAttribute(
                          PosixFilePermissions.fromString("rw-------")))),
              BUFFER_BYTES);
    } catch (IOException e) {
      throw failure(path, remedy, e);
    }
  }

  static OutputFile temporary(Path path) throws RecoveryException {
    return new OutputFile(
        path,
        "Temporary files take up to twice the size of a backup; choose a directory with enough"
            + " space with --temp-dir");
  }

  static OutputFile backup(Path path) throws RecoveryException {
    return new OutputFile(path, "Free space on that disk, or choose another");
  }

  /** Throws an {@link UncheckedIOException} whose cause is a {@link RecoveryException}. */
  @Override
  public void write(byte[] bytes, int from, int length) {
    try {
      out.write(bytes, from, length);
    } catch (IOException e) {
      throw new UncheckedIOException(failure(path, remedy, e));
    }
  }

  @Override
  public void close() throws RecoveryException {
    try {
      out.close();
    } catch (IOException e) {
      throw failure(path, remedy, e);
    }
  }

  private static RecoveryException failure(Path path, String remedy, IOException e) {
    return new RecoveryException(
        Kind.KIND_LOCAL, "file", "cannot write " + path + ": " + e.getMessage() + ". " + remedy);
  }
}
