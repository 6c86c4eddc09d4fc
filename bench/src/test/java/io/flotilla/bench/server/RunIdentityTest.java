package io.flotilla.bench.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which changes to a source tree make it another build. */
final class RunIdentityTest {
  @ParameterizedTest
  @CsvSource({
    "docs/performance.md, false",
    "bench/src/main/A.java, false",
    "node/src/test/A.java, false",
    "node/src/main/A.java, true",
    "bin/lib/jvm-flags.sh, true",
    "pom.xml, true"
  })
  void onlyProductSourcesChangeTheBuild(String path, boolean changes, @TempDir Path root)
      throws IOException {
    Path file = root.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, "one");
    String before = RunIdentity.build(root);

    Files.writeString(file, "two");

    assertThat(!RunIdentity.build(root).equals(before)).isEqualTo(changes);
  }
}
