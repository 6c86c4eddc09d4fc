package io.flotilla.testing.plan;

import static io.flotilla.testing.plan.PlanCommand.MEASURED;
import static io.flotilla.testing.plan.PlanCommand.RECORDED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class PlanCommandTest {
  private final ByteArrayOutputStream output = new ByteArrayOutputStream();

  @TempDir Path root;

  @Test
  void fastHostRecordsSecondsOfReferenceHost() throws IOException {
    for (int i = 0; i < 10; i++) {
      addClass(RECORDED, "1 30", "T" + i);
      addClass(MEASURED, "none 10", "T" + i);
    }
    addClass(MEASURED, "none 11", "T1");
    addClass(MEASURED, "none 20", "T2");
    addClass(MEASURED, "none 5", "Added");
    append(RECORDED, "1 30 integration m Deleted");

    assertThat(run("record")).isZero();

    assertThat(Files.readString(root.resolve(RECORDED)))
        .contains("30.00 integration m T1", "60.00 integration m T2", "15.00 integration m Added")
        .doesNotContain("Deleted", "none");
    assertThat(run("check")).isZero();
  }

  @Test
  void onlyReferenceHostRecordsWithoutComparison() throws IOException {
    addClass(RECORDED, "core 30", "A");
    addClass(MEASURED, "none 1000", "A");

    assertThat(run("check")).as("a slow run alone fails nothing").isZero();
    assertThat(run("record")).isEqualTo(64);
    assertThat(run("record --reference")).isOne();
    assertThat(run("check")).isOne();
    assertThat(output.toString(UTF_8)).contains("run bin/test first", "Part core takes 1000 s");
  }

  @ParameterizedTest
  @ValueSource(strings = {"cor 1 unit m A", "1 -1 unit m A", "1 1 units m A", "<<<<<<< HEAD"})
  void malformedLineIsReportedAndKept(String line) throws IOException {
    append(RECORDED, "\n" + line);

    assertThat(run("record --reference")).isEqualTo(64);
    assertThat(output.toString(UTF_8)).contains(RECORDED + ":2: ");
    assertThat(root.resolve(RECORDED)).content().contains(line);
  }

  @Test
  void classInTwoSharesIsRejected() throws IOException {
    addClass(RECORDED, "1 30", "A");
    addClass(RECORDED, "2 30", "A");

    assertThat(run("check")).isEqualTo(64);
    assertThat(output.toString(UTF_8)).contains("A is recorded twice");
  }

  private int run(String command) throws IOException {
    return PlanCommand.run(root, command, new PrintStream(output, true, UTF_8));
  }

  private void addClass(String file, String tierAndSeconds, String name) throws IOException {
    append("m/src/test/java/" + name + ".java", "");
    append(file, tierAndSeconds + " integration m " + name);
  }

  private void append(String name, String line) throws IOException {
    Path file = root.resolve(name);
    Files.createDirectories(file.getParent());
    Files.writeString(file, line + "\n", CREATE, APPEND);
  }
}
