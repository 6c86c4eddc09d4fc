package io.flotilla.chaos.cluster;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.testing.launch.Directories;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Set;

/**
 * Builds an earlier release from the git history and caches it by commit in Maven's local
 * repository, which outlives a clone.
 */
public final class Release {
  private Release() {}

  /**
   * The distribution of this commit. Skips the test if neither the cache nor the checkout has it.
   */
  public static Path distribution(String commit) throws IOException, InterruptedException {
    Path cache = Files.createDirectories(localRepository().resolve("io/flotilla/test-releases"));
    Path cached = cache.resolve(commit);
    if (!Files.isDirectory(cached)) {
      publish(build(commit), cache, commit);
    }
    return cached.toRealPath();
  }

  /** Failsafe sets the property; an IDE does not. */
  private static Path localRepository() {
    return Path.of(
        System.getProperty("localRepository", System.getProperty("user.home") + "/.m2/repository"));
  }

  /** Renames a complete copy into place, so that no other build sees a partial distribution. */
  private static void publish(Path built, Path cache, String commit)
      throws IOException, InterruptedException {
    Path staging = Files.createTempDirectory(cache, commit + "-");
    try {
      Path log = staging.resolve("copy.log");
      if (!run(staging, log, "cp", "-R", built.toString(), commit)) {
        throw new IOException("cannot copy " + built + ": " + Files.readString(log));
      }
      // The build records the commit of the enclosing checkout.
      Files.writeString(staging.resolve(commit).resolve(".commit"), commit + "\n");
      Files.move(staging.resolve(commit), cache.resolve(commit), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      // A concurrent build may have published the same commit first.
      if (!Files.isDirectory(cache.resolve(commit))) {
        throw e;
      }
    } finally {
      Directories.delete(staging);
    }
  }

  private static Path build(String commit) throws IOException, InterruptedException {
    Path releases = Files.createDirectories(Launcher.root().resolve("target/releases"));
    Path tree = releases.resolve(commit);
    Path distribution = tree.resolve("target/dist/current");
    if (!Files.exists(distribution)) {
      Path log = releases.resolve(commit + ".log");
      String archive = releases.resolve(commit + ".tar").toString();
      assumeTrue(
          run(Launcher.root(), log, "git", "archive", "--output", archive, commit),
          "the git history with commit " + commit + " is not available");
      // The build inherits MAVEN_OPTS, in which bin/test sets this relative temporary directory.
      Files.createDirectories(tree.resolve("target/tmp"));
      if (!run(tree, log, "tar", "-xf", archive)
          || !run(tree, log, tree.resolve("bin/flotilla").toString(), "--version")) {
        throw new IOException("release " + commit + " cannot be built: " + Files.readString(log));
      }
    }
    return distribution.toRealPath();
  }

  private static boolean run(Path directory, Path log, String... command)
      throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    // These would point the release's launcher and Maven at this checkout's build.
    builder
        .environment()
        .keySet()
        .removeAll(Set.of("FLOTILLA_DIST", "FLOTILLA_PACKAGED", "MAVEN_PROJECTBASEDIR"));
    builder.environment().put("FLOTILLA_AOT", "off");
    // Maven exports the collector of .mvn/jvm.config, and the release's build selects another.
    builder
        .environment()
        .computeIfPresent("MAVEN_OPTS", (name, flags) -> flags.replaceAll("-XX:.Use\\w+GC", ""));
    return builder.start().waitFor() == 0;
  }
}
