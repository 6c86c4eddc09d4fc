package io.flotilla.bench.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** The machine and the build, on which all results of one run must agree. */
public final class RunIdentity {
  /**
   * Host properties that may differ within a run. The last two name a commit, which also changes
   * with the documentation; {@code build} identifies the product.
   */
  private static final Set<String> VOLATILE = Set.of("time", "load before", "commit", "flotilla");

  /** The files that determine how a node behaves. The benchmarks and the manual do not. */
  private static final List<String> PRODUCT_SOURCES =
      List.of(
          "pom.xml",
          "bin/flotilla",
          "bin/lib/aot.sh",
          "bin/lib/jvm-flags.sh",
          "proto/pom.xml",
          "proto/src/main",
          "statemachine/pom.xml",
          "statemachine/src/main",
          "search/pom.xml",
          "search/src/main",
          "node/ratis/pom.xml",
          "node/ratis/src/main",
          "node/pom.xml",
          "node/src/main",
          "cli/pom.xml",
          "cli/src/main");

  private static final int DIGEST_BYTES = 6;

  private RunIdentity() {}

  /** Returns a digest of the names and contents of the product's sources in this source tree. */
  public static String build(Path root) {
    try {
      MessageDigest digest = MessageDigest.getInstance("SHA-256");
      for (Path source :
          PRODUCT_SOURCES.stream().map(root::resolve).filter(Files::exists).toList()) {
        try (Stream<Path> files = Files.walk(source)) {
          for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
            digest.update((root.relativize(file) + "\0").getBytes(StandardCharsets.UTF_8));
            digest.update(Files.readAllBytes(file));
          }
        }
      }
      return HexFormat.of().formatHex(digest.digest(), 0, DIGEST_BYTES);
    } catch (IOException | NoSuchAlgorithmException e) {
      throw new BenchException("cannot read the sources in " + root + ": " + e, e);
    }
  }

  /** Fails unless the host properties of {@code subject} are those of the expected machine. */
  public static void requireSame(String subject, JsonNode actual, JsonNode expected) {
    Set<String> names = new TreeSet<>(expected.propertyNames());
    names.addAll(actual.propertyNames());
    names.removeAll(VOLATILE);
    for (String name : names) {
      String found = actual.path(name).asString("");
      String wanted = expected.path(name).asString("");
      if (!found.equals(wanted)) {
        throw new BenchException(
            "%s is from another machine or build: its %s is '%s', not '%s'; use a new file"
                .formatted(subject, name, found, wanted));
      }
    }
  }
}
