package io.flotilla.chaos.harness;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.testing.GeneratedBlock;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

final class CatalogTest {
  private static final String PAGE = "docs/chaos.md";

  @Test
  void everyFaultHasADescription() {
    assertThat(Catalog.effects()).containsOnlyKeys(Faults.all().keySet());
  }

  @Test
  void listDescribesFaultsAndBugs() {
    assertThat(Catalog.list())
        .contains(Catalog.effects().values())
        .containsPattern("Only with containers, --faults:\n  starve ")
        .containsPattern("local-clock +Each replica .* \\(faults: stutter; workloads: ttl\\)");
  }

  /** Run with -Dreference.write=true to regenerate the tables. */
  @Test
  void pageIsUpToDate() throws IOException {
    Path page = Launcher.root().resolve(PAGE);
    String text = Files.readString(page);
    text = new GeneratedBlock(PAGE, "CatalogTest", "faults").replace(text, Catalog.faultTables());
    if (Boolean.getBoolean("reference.write")) {
      Files.writeString(page, text);
    }
    assertThat(Files.readString(page)).isEqualTo(text);
  }
}
