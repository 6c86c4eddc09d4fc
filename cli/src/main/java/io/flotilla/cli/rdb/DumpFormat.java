package io.flotilla.cli.rdb;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Detects, from its first bytes, a file that is not a complete dump: an archive, the commands or
 * manifest of an append-only file, or an AOF base, which is a dump but lacks later writes.
 */
public final class DumpFormat {
  /** Number of leading bytes to inspect. Enough to include tar's magic number. */
  static final int HEADER_BYTES = 512;

  private static final int TAR_MAGIC_OFFSET = 257;

  /** An archive format's magic number and the command that extracts it. */
  private record Archive(String magic, int offset, String name, String command) {}

  private static final List<Archive> ARCHIVES =
      List.of(
          new Archive("\u001f\u008b", 0, "gzip", "gunzip -k"),
          new Archive("\u00fd7zXZ\0", 0, "xz", "unxz -k"),
          new Archive("BZh", 0, "bzip2", "bunzip2 -k"),
          new Archive("(\u00b5/\u00fd", 0, "zstd", "unzstd"),
          new Archive("\u0004\"M\u0018", 0, "lz4", "unlz4 -k"),
          new Archive("PK\u0003\u0004", 0, "zip", "unzip"),
          new Archive("ustar", TAR_MAGIC_OFFSET, "tar", "tar -xf"));

  private static final String FULL_DUMP_HINT =
      "For a complete dump, run SAVE on the source Redis and import the resulting dump.rdb";

  /** Matches the aof-base (Redis 7.0 and later) or aof-preamble aux field with value 1. */
  private static final Pattern BASE_FIELD =
      Pattern.compile("\u00fa(?:\u0008aof-base|\u000caof-preamble)(?:\u00c0\u0001|\u00011)");

  private static final Pattern BASE_NAME = Pattern.compile("(.*\\.)[0-9]+\\.base\\.rdb");

  private DumpFormat() {}

  /** Returns why the file is not a dump and how to fix that, or null if it may be one. */
  static @Nullable String formatError(Path file, byte[] firstBytes) {
    String header = new String(firstBytes, StandardCharsets.ISO_8859_1);
    if (header.isEmpty()) {
      return file + " is empty";
    }
    for (Archive archive : ARCHIVES) {
      if (header.startsWith(archive.magic, archive.offset)) {
        return file
            + " is a compressed file or archive ("
            + archive.name
            + "). Extract it first: "
            + archive.command
            + " "
            + quoted(file);
      }
    }
    if (header.startsWith("VCS")) {
      return file
          + " is a dump of Valkey with an unknown compression. Run CONFIG SET rdbcompression yes and SAVE on the source, and import that file";
    }
    if (header.matches("(?s)\\*[0-9]+\\r\\n.*")) {
      return file + " contains append-only file commands, not an RDB dump. " + FULL_DUMP_HINT;
    }
    if (header.startsWith("file ") && header.contains(" seq ")) {
      return file + " is an append-only file manifest, not an RDB dump. " + FULL_DUMP_HINT;
    }
    return null;
  }

  private static String quoted(Path file) {
    return quoted(file.toString());
  }

  /** Returns the text as one word of a shell command. */
  public static String quoted(String text) {
    return text.matches("[\\w./+-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }

  /**
   * Returns whether a dump is the base of an append-only file, whose later writes are stored
   * separately.
   */
  public static boolean isBase(byte[] firstBytes) {
    return BASE_FIELD.matcher(new String(firstBytes, StandardCharsets.ISO_8859_1)).find();
  }

  /** Returns the nonempty incremental AOF files in the same directory as a base file. */
  public static List<Path> incrementalFiles(Path base) {
    Matcher name = BASE_NAME.matcher(String.valueOf(base.getFileName()));
    Path directory = base.toAbsolutePath().getParent();
    if (!name.matches() || directory == null) {
      return List.of();
    }
    Pattern part = Pattern.compile(Pattern.quote(name.group(1)) + "[0-9]+\\.incr\\.aof");
    List<Path> parts = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path each : files.sorted().toList()) {
        if (part.matcher(String.valueOf(each.getFileName())).matches() && Files.size(each) > 0) {
          parts.add(each);
        }
      }
    } catch (IOException e) {
      throw DumpFile.unreadable(directory, e);
    }
    return parts;
  }

  /** Returns a message explaining that a base file is incomplete and how to get a full dump. */
  public static String baseOnlyMessage(Path file, String later) {
    return file
        + " is the base of an append-only file. Later writes are in "
        + later
        + " and cannot be imported. "
        + FULL_DUMP_HINT;
  }
}
