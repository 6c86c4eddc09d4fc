package io.flotilla.node.server;

import io.flotilla.node.raft.Halt;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes fatal errors that a full disk caused, because a restart alone does not fix them.
 *
 * <p>The diagnosis follows a failure instead of preceding startup, because startup deletes
 * temporary files and may free enough space itself.
 */
public final class FullDiskDiagnosis {
  /** ENOSPC and EDQUOT in English, and the state that Ratis reports for a full directory. */
  private static final List<String> MESSAGES =
      List.of("No space left on device", "Disk quota exceeded", "NO_SPACE");

  /** Below this, any I/O error counts, because the operating system's text may be translated. */
  private static final long MIN_FREE_BYTES = 64 << 10;

  /** Bounds the walk, because a chain of causes can be cyclic. */
  private static final int MAX_CAUSES = 32;

  private final Path directory;
  private final BooleanSupplier hasNoSpace;

  public FullDiskDiagnosis(Path directory) {
    this(directory, () -> hasNoSpace(directory));
  }

  FullDiskDiagnosis(Path directory, BooleanSupplier hasNoSpace) {
    this.directory = directory;
    this.hasNoSpace = hasNoSpace;
  }

  /**
   * Returns the process's halt, which names a full disk. A node that halts for that reason before
   * it has started exits like one that cannot write its directory, so that supervisors give up.
   */
  public Halt halt(BooleanSupplier hasStarted) {
    return (reason, cause) -> {
      NodeExitCode code =
          hasStarted.getAsBoolean() ? NodeExitCode.HALTED : NodeExitCode.DIRECTORY_UNUSABLE;
      (isCauseOf(cause) ? Halt.ofProcess(advice(), code.code) : Halt.ofProcess())
          .halt(reason, cause);
    };
  }

  /** Throws an exception that names the full disk if that caused this startup failure. */
  void throwIfCauseOf(Throwable failure) throws StartupException {
    boolean hasOtherCause =
        failure instanceof StartupException known
            && known.exitCode() != NodeExitCode.HALTED
            && known.exitCode() != NodeExitCode.DIRECTORY_UNUSABLE;
    if (!hasOtherCause && isCauseOf(failure)) {
      throw new StartupException(
          NodeExitCode.DIRECTORY_UNUSABLE, advice() + " (" + failure.getMessage() + ")", failure);
    }
  }

  private String advice() {
    return "The disk of " + directory + " is full: free or add space, then start the node again";
  }

  private boolean isCauseOf(@Nullable Throwable failure) {
    boolean isIoError = false;
    Throwable each = failure;
    for (int i = 0; each != null && i < MAX_CAUSES; i++, each = each.getCause()) {
      if (MESSAGES.stream().anyMatch(String.valueOf(each.getMessage())::contains)) {
        return true;
      }
      // A write to a memory-mapped file on a full disk fails with an InternalError.
      isIoError |= each instanceof IOException || each instanceof InternalError;
    }
    return isIoError && hasNoSpace.getAsBoolean();
  }

  private static boolean hasNoSpace(Path directory) {
    try {
      FileStore store = Files.getFileStore(directory);
      return store.getTotalSpace() > 0 && store.getUsableSpace() < MIN_FREE_BYTES;
    } catch (IOException unknown) {
      return false;
    }
  }
}
