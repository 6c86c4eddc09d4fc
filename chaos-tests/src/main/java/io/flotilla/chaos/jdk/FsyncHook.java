package io.flotilla.chaos.jdk;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Runs in a node's JVM before every fsync, and applies the fault in the node's control file.
 *
 * <p>{@code FaultyDisk} adds this class to the module {@code java.base}, so it may use nothing else
 * and must have no nested classes.
 */
public final class FsyncHook {
  /** The control file, in the node's working directory. It holds a fault and its argument. */
  public static final String CONTROL = "fsync-fault";

  public static final String HANG = "hang";
  public static final String SLOW = "slow ";
  public static final String FAIL = "fail ";

  private static final long POLL_NANOS = 10_000_000;

  private FsyncHook() {}

  /** Blocks, delays or fails an fsync. Like the system call, it ignores interrupts. */
  public static void beforeFsync(@Nullable String path) throws IOException {
    long startNanos = System.nanoTime();
    boolean interrupted = false;
    String fault = read();
    while (blocks(fault, System.nanoTime() - startNanos)) {
      interrupted |= Thread.interrupted();
      LockSupport.parkNanos(POLL_NANOS);
      fault = read();
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    if (fault.startsWith(FAIL)
        && path != null
        && path.matches(fault.substring(FAIL.length()))
        && Files.deleteIfExists(Path.of(CONTROL))) {
      throw new IOException("Input/output error");
    }
  }

  private static boolean blocks(String fault, long waitedNanos) {
    return fault.equals(HANG)
        || (fault.startsWith(SLOW) && waitedNanos < Long.parseLong(fault.substring(SLOW.length())));
  }

  private static String read() throws IOException {
    Path control = Path.of(CONTROL);
    try {
      return Files.exists(control) ? Files.readString(control) : "";
    } catch (NoSuchFileException healed) {
      return "";
    }
  }
}
