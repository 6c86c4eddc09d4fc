package io.flotilla.cli.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.TextFormat;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.proto.follow.FollowCheckpoint;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.function.UnaryOperator;

/**
 * The state of a migration, in protobuf's text format. The file is replaced atomically and durably,
 * because it records how to make the source accept writes again. Thread-safe.
 */
final class CheckpointFile {
  private static final String HEADER = "# The state of `flotilla follow`. Do not edit.\n";

  /** Keeps a wrong path, such as that of a dump, from exhausting the heap. */
  private static final int MAX_BYTES = 64 << 20;

  private final Path path;
  private FollowCheckpoint state;

  /** Reads the file, if it exists. */
  CheckpointFile(Path path) {
    this.path = path;
    this.state = Files.exists(path) ? read(path) : FollowCheckpoint.getDefaultInstance();
  }

  private static FollowCheckpoint read(Path path) {
    String problem = "it has another format";
    try {
      if (Files.isRegularFile(path) && Files.size(path) <= MAX_BYTES) {
        FollowCheckpoint saved =
            TextFormat.parse(Files.readString(path, ISO_8859_1), FollowCheckpoint.class);
        if (!saved.getClusterId().isEmpty()) {
          return saved;
        }
      }
    } catch (TextFormat.ParseException e) {
      problem = "line " + e.getLine() + " is invalid"; // The message would quote the file.
    } catch (IOException e) {
      problem = PendingFile.describe(e);
    }
    throw new CliException(
        ExitCode.LOCAL_FAILURE,
        "checkpoint",
        "Cannot read "
            + path
            + " as a checkpoint of `flotilla follow`: "
            + problem
            + ". Choose another file with --checkpoint.");
  }

  Path path() {
    return path;
  }

  /** Returns the state, whose cluster ID is empty if the file does not exist. */
  synchronized FollowCheckpoint get() {
    return state;
  }

  synchronized void update(UnaryOperator<FollowCheckpoint.Builder> change) {
    FollowCheckpoint next = change.apply(state.toBuilder()).build();
    if (next.equals(state)) {
      return;
    }
    Path temporary = path.resolveSibling(path.getFileName() + ".new");
    try (FileChannel directory =
        FileChannel.open(requireNonNull(path.toAbsolutePath().getParent()))) {
      Files.deleteIfExists(temporary);
      Files.createFile(
          temporary,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
      Files.writeString(
          temporary, HEADER + TextFormat.printer().printToString(next), StandardOpenOption.DSYNC);
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
      directory.force(true);
    } catch (IOException e) {
      throw PendingFile.unwritable(path, e);
    }
    state = next;
  }
}
