package io.flotilla.node.metadata;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** Keeps data and password hashes from other users of the host, whatever the umask is. */
final class PrivateFiles {
  private static final Set<PosixFilePermission> DIRECTORY =
      PosixFilePermissions.fromString("rwx------");
  private static final Set<PosixFilePermission> FILE = PosixFilePermissions.fromString("rw-------");

  private PrivateFiles() {}

  /**
   * Sets a directory's mode to 0700. Returns false if that is impossible, as for a volume that
   * belongs to another user or a file system without modes.
   */
  static boolean restrict(Path directory) {
    try {
      Files.setPosixFilePermissions(directory, DIRECTORY);
      return true;
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  /** Creates an empty file with mode 0600, replacing any existing one. */
  static void create(Path file) throws IOException {
    Files.deleteIfExists(file);
    if (hasModes(file)) {
      Files.createFile(file, PosixFilePermissions.asFileAttribute(FILE));
    } else {
      Files.createFile(file);
    }
  }

  /** Whether the directory exists and every user of the host may enter it. */
  static boolean isOpenToAll(Path directory) throws IOException {
    return hasModes(directory)
        && Files.isDirectory(directory)
        && Files.getPosixFilePermissions(directory).contains(PosixFilePermission.OTHERS_EXECUTE);
  }

  private static boolean hasModes(Path path) {
    return path.getFileSystem().supportedFileAttributeViews().contains("posix");
  }
}
