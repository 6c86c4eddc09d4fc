package io.flotilla.chaos.harness;

import io.flotilla.testing.Processor;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a run tests, and where.
 *
 * @param version the output of {@code flotilla --version}, such as {@code 0.2.0 (1a2b3c4d)}
 * @param build a digest of the distribution's jars and scripts, which also tells uncommitted
 *     changes apart
 * @param nodeOptions the value of FLOTILLA_NODE_OPTS
 */
record Testbed(String version, String build, String machine, String nodeOptions) {
  private static final int BUILD_BYTES = 6;
  private static final String PROGRAM = "flotilla ";

  /** Describes this host and the current distribution, which is built first if necessary. */
  static Testbed current() throws IOException {
    String build = digest(Launcher.distribution());
    String output = Launcher.run(Launcher.root(), "--version").output();
    String version =
        output
            .lines()
            .filter(line -> line.startsWith(PROGRAM))
            .findFirst()
            .orElseThrow(() -> new IOException("flotilla --version printed: " + output));
    return new Testbed(
        version.substring(PROGRAM.length()),
        build,
        Runtime.getRuntime().availableProcessors() + " CPUs, " + Processor.model(),
        System.getenv().getOrDefault("FLOTILLA_NODE_OPTS", ""));
  }

  /** Omits the commit and the build, because a run counts for all later fixes of its version. */
  Testbed withoutCommit() {
    return new Testbed(version.replaceFirst(" .*", ""), "", machine, nodeOptions);
  }

  static String digest(Path distribution) throws IOException {
    MessageDigest digest;
    try {
      digest = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-256", e);
    }
    for (String part : List.of("bin", "lib", "flotilla-cli.jar", "flotilla-node.jar")) {
      try (Stream<Path> files = Files.walk(distribution.resolve(part))) {
        for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
          digest.update(Files.readAllBytes(file));
        }
      }
    }
    return HexFormat.of().formatHex(digest.digest(), 0, BUILD_BYTES);
  }
}
