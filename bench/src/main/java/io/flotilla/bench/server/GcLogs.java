package io.flotilla.bench.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A directory with the garbage collection log of each node process. */
public final class GcLogs {
  private static final Pattern PAUSE = Pattern.compile(" Pause (\\w+).* (\\d+[.,]\\d+)ms\n");

  private final Path directory;
  private final Map<Path, Integer> offsets = new HashMap<>();

  /** The stop-the-world pauses of all nodes in some period. */
  public record Pauses(double longestMillis, int fullCollections) {}

  public GcLogs(Path directory) {
    this.directory = directory;
  }

  /** Returns the flag that makes a JVM log to this directory. */
  public String jvmFlag() {
    return "-Xlog:gc:file=" + directory.resolve("gc-%p.log") + ":utctime,uptime:filecount=0";
  }

  /** Returns the pauses logged since the previous call. */
  public Pauses readNew() {
    double longestMillis = 0;
    int fullCollections = 0;
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList()) {
        Matcher pause = PAUSE.matcher(Files.readString(file));
        while (pause.find(offsets.getOrDefault(file, 0))) {
          double millis = Double.parseDouble(pause.group(2).replace(',', '.'));
          longestMillis = Math.max(longestMillis, millis);
          fullCollections += pause.group(1).equals("Full") ? 1 : 0;
          offsets.put(file, pause.end());
        }
      }
    } catch (IOException e) {
      throw new BenchException("cannot read the GC logs: " + e, e);
    }
    return new Pauses(longestMillis, fullCollections);
  }
}
