package io.flotilla.cli.rdb;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipal;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Chooses where an import records its progress: next to the dump or, because backups are often on
 * read-only mounts, in a private temporary directory. A later run finds the same place.
 */
public final class CheckpointLocation {
  private static final String SUFFIX = ".flotilla-import";
  private static final Set<PosixFilePermission> OWNER_ONLY =
      PosixFilePermissions.fromString("rwx------");

  private CheckpointLocation() {}

  /** Returns the checkpoint file for a dump if none was specified. */
  public static ImportCheckpointFile defaultFor(Path dump, Map<String, String> environment) {
    ImportCheckpointFile adjacent =
        new ImportCheckpointFile(dump.resolveSibling(dump.getFileName() + SUFFIX));
    try {
      adjacent.probe();
      return adjacent;
    } catch (IOException readOnly) {
      String configured = environment.getOrDefault("TMPDIR", "");
      Path temporary =
          Path.of(configured.isBlank() ? System.getProperty("java.io.tmpdir") : configured);
      byte[] name = dump.toAbsolutePath().normalize().toString().getBytes(StandardCharsets.UTF_8);
      try {
        return new ImportCheckpointFile(
            privateDirectory(temporary).resolve(UUID.nameUUIDFromBytes(name) + SUFFIX));
      } catch (IOException e) {
        throw new CliException(
            ExitCode.LOCAL_FAILURE,
            "checkpoint",
            "Cannot write the import checkpoint next to "
                + dump
                + " or in "
                + temporary
                + " ("
                + e.getMessage()
                + "). Choose a writable location with --checkpoint PATH.",
            e);
      }
    }
  }

  /** Returns this user's directory. Its name is predictable, so an existing one is verified. */
  private static Path privateDirectory(Path temporary) throws IOException {
    Path probe = Files.createTempFile(temporary, "flotilla", null);
    UserPrincipal user = Files.getOwner(probe);
    Files.delete(probe);
    Path directory = temporary.resolve("flotilla-" + user.getName());
    Files.createDirectories(directory, PosixFilePermissions.asFileAttribute(OWNER_ONLY));
    PosixFileAttributes found =
        Files.readAttributes(directory, PosixFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    if (!found.isDirectory()
        || !found.owner().equals(user)
        || !found.permissions().equals(OWNER_ONLY)) {
      throw new IOException(directory + " is not private to this user");
    }
    return directory;
  }
}
