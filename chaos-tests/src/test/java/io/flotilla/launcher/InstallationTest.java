package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the scripts of an installed distribution, with a JVM that prints its arguments. */
@Tag("slow")
final class InstallationTest {
  @TempDir Path scratch;
  @TempDir Path dist;

  @BeforeEach
  void install() throws Exception {
    String scripts = Script.ROOT.resolve("bin").toString();
    Script copy = Script.run(scratch, Map.of(), "cp", "-R", scripts, dist.toString());
    assertThat(copy.exitCode()).as(copy.err()).isZero();
    Files.createFile(dist.resolve("flotilla-node.jar"));
    Files.createFile(dist.resolve("flotilla-cli.jar"));
    writeProgram(scratch.resolve("jdk/bin/java"), "printf '%s\\n' \"$@\"");
    Files.writeString(scratch.resolve("jdk/release"), "JAVA_VERSION=\"25\"\n");
  }

  private static void writeProgram(Path file, String body) throws IOException {
    Files.createDirectories(file.resolve("..").normalize());
    Files.writeString(file, "#!/bin/sh\n" + body + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  private Script launch(String nodeOptions, String arguments) throws Exception {
    Map<String, String> environment =
        Map.of(
            "FLOTILLA_DIST", dist.toString(),
            "FLOTILLA_JAVA_HOME", scratch.resolve("jdk").toString(),
            "FLOTILLA_NODE_OPTS", nodeOptions);
    return Script.run(
        scratch, environment, "sh", "-c", "\"$FLOTILLA_DIST/bin/flotilla\" " + arguments);
  }

  private Script withJdkFunctions(String commands) throws Exception {
    return Script.run(
        scratch,
        Map.of("FLOTILLA_JAVA_HOME", "", "HOMEBREW_PREFIX", scratch.toString()),
        "sh",
        "-fc",
        ". '%s/bin/lib/jdk.sh'; jdk_mark=java; %s".formatted(dist, commands));
  }

  @Test
  void olderJdkIsNamed() throws Exception {
    Files.writeString(scratch.resolve("jdk/release"), "JAVA_VERSION=\"17.0.15\"\n");
    Path home = scratch.resolve("jdk").toRealPath();
    String found = "Found Java 17.0.15 in " + home;

    assertThat(launch("", "status").err()).contains(found);
    assertThat(withJdkFunctions("JAVA_HOME='" + home + "'; explain_missing_jdk").err())
        .containsOnlyOnce(found)
        .contains("Debian 12");
  }

  @ParameterizedTest
  @ValueSource(strings = {"openjdk/libexec/openjdk.jdk/Contents/Home", "openjdk@25/libexec"})
  void homebrewJdkIsFound(String keg) throws Exception {
    Path home = scratch.resolve("opt").resolve(keg);
    writeProgram(home.resolve("bin/java"), "");
    Files.writeString(home.resolve("release"), "JAVA_VERSION=\"9999\"\n");

    assertThat(withJdkFunctions("newest_jdk").out().strip()).isEqualTo(home.toString());
  }

  /** Bundles a runtime whose platform is the output of this shell command. */
  private void bundleRuntime(String platformCommand) throws Exception {
    writeProgram(dist.resolve("runtime/bin/java"), "echo bundled");
    Files.copy(scratch.resolve("jdk/release"), dist.resolve("runtime/release"));
    Script platform = Script.run(dist, Map.of(), "bash", "-c", platformCommand);
    Files.writeString(dist.resolve("runtime/platform"), platform.out());
  }

  private Script launchWithDefaultJava() throws Exception {
    Map<String, String> environment = Map.of("FLOTILLA_DIST", "", "FLOTILLA_JAVA_HOME", "");
    return Script.run(scratch, environment, dist.resolve("bin/flotilla").toString(), "status");
  }

  @Test
  void bundledRuntimeIsUsedUnlessOverridden() throws Exception {
    bundleRuntime(". bin/lib/jdk.sh && host_platform");

    assertThat(launchWithDefaultJava().out()).isEqualTo("bundled\n");
    assertThat(launch("", "status").out()).contains("io.flotilla.cli.Main");
  }

  @Test
  void runtimeOfAnotherPlatformIsReported() throws Exception {
    bundleRuntime("echo linux-vax");

    Script rejected = launchWithDefaultJava();

    assertThat(rejected.exitCode()).isEqualTo(78);
    assertThat(rejected.err()).hasLineCount(1).contains("is for linux-vax", "portable archive");
  }

  @Test
  void runtimeWithoutExecutePermissionIsReported() throws Exception {
    bundleRuntime(". bin/lib/jdk.sh && host_platform");
    assertThat(dist.resolve("runtime/bin/java").toFile().setExecutable(false, false)).isTrue();

    Script rejected = launchWithDefaultJava();

    assertThat(rejected.exitCode()).isEqualTo(69);
    assertThat(rejected.err()).hasLineCount(1).contains("runtime/bin/java");
  }

  @ParameterizedTest
  @CsvSource({
    "'', true",
    "-Xmx64m, true",
    "-Xmx48m -Xmx1g, true",
    "-Xmx48m, false",
    "-Xmx1g -Xmx49152K, false",
    "-XX:MaxHeapSize=50331648, false",
  })
  void initialHeapNeverExceedsMaximum(String options, boolean setsInitialHeap) throws Exception {
    Script node = launch(options, "node --config file");

    assertThat(node.out()).contains("io.flotilla.node.Main");
    assertThat(node.out().contains("-Xms64m")).isEqualTo(setsInitialHeap);
  }

  @ParameterizedTest
  @CsvSource({
    "-XX:ActiveProcessorCount=1, true",
    "-XX:+UseGCOverheadLimit -XX:-UseZGC, true",
    "-Xmx1g -XX:+UseZGC, false",
    "-XX:+UseSerialGC, false",
    "-XX:+AggressiveHeap, false",
    "@FILE, false",
    "-XX:VMOptionsFile=FILE, false",
  })
  void nodeUsesG1UnlessAnotherCollectorIsSelected(String options, boolean g1) throws Exception {
    Path file = Files.writeString(dist.resolve("options"), "-Xmx1g\n-XX:+UseParallelGC\n");

    Script node = launch(options.replace("FILE", file.toString()), "node --config file");

    assertThat(node.out()).contains("io.flotilla.node.Main");
    assertThat(node.out().contains("-XX:+UseG1GC")).isEqualTo(g1);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "train --help",
        "node -e a:1 drain n1",
        "node --output=json show",
        "-e a:1 node show"
      })
  void argumentsGoToCli(String arguments) throws Exception {
    assertThat(launch("", arguments).out())
        .endsWith("io.flotilla.cli.Main\n" + arguments.replace(' ', '\n') + "\n");
  }

  @Test
  void trainingInUnwritableDistributionSaysWhoMustRunIt() throws Exception {
    Files.createFile(dist.resolve("aot")); // unlike missing permissions, this also stops root

    Script train = launch("", "train");

    assertThat(train.exitCode()).isEqualTo(70);
    assertThat(train.err()).hasLineCount(1).contains("as the user who owns " + dist);
  }

  /** Starts the image's entry point, as Compose does, with a node that exits with this code. */
  private Process startContainer(int exitCode, String arguments) throws IOException {
    assertThat(Script.ROOT.resolve("deploy/compose.yaml"))
        .content()
        .contains("FLOTILLA_HOLD_ON_ERROR: \"true\"");
    writeProgram(dist.resolve("bin/flotilla"), "exit " + exitCode);
    Path entrypoint = Files.createDirectory(dist.resolve("container")).resolve("entrypoint");
    Files.copy(Script.ROOT.resolve("deploy/entrypoint"), entrypoint);
    ProcessBuilder container = new ProcessBuilder("bash", entrypoint.toString());
    container.command().addAll(List.of(arguments.split(" ", -1)));
    container.environment().put("FLOTILLA_HOLD_ON_ERROR", "true");
    container.environment().put("TMPDIR", scratch.toString());
    return container.redirectError(scratch.resolve("log").toFile()).start();
  }

  /** Runs a node with these options, and returns the flags that size its heap or come from them. */
  private List<String> heapFlags(String options, String... command) throws Exception {
    Map<String, String> environment =
        Map.of(
            "FLOTILLA_DIST", dist.toString(),
            "FLOTILLA_JAVA_HOME", scratch.resolve("jdk").toString(),
            "TMPDIR", scratch.toString(),
            "FLOTILLA_NODE_OPTS", options);
    Script node = Script.run(scratch, environment, command);
    assertThat(node.out()).as(node.err()).contains("io.flotilla.node.Main");
    return node.out().lines().filter(flag -> flag.matches("-XX:MaxRAM.*|-Dmy.*")).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"-Dmy.flag=1", "-XX:MaxRAMPercentage=40"})
  void nodeOptionsFollowTheHeapOfTheImageAndTheService(String options) throws Exception {
    Path entrypoint = Files.createDirectory(dist.resolve("container")).resolve("entrypoint");
    Files.copy(Script.ROOT.resolve("deploy/entrypoint"), entrypoint);
    String unit = Script.ROOT.resolve("deploy/systemd/flotilla.service").toString();
    String service =
        "env $(sed -n 's/^Environment=//p' \"$0\") \"$FLOTILLA_DIST/bin/flotilla\" node";

    assertThat(heapFlags(options, "bash", entrypoint.toString(), "node"))
        .containsExactly("-XX:MaxRAMPercentage=60", options);
    assertThat(heapFlags(options, "sh", "-c", service, unit))
        .containsExactly("-XX:MaxRAMPercentage=60", options);
    assertThat(heapFlags(options, dist.resolve("bin/flotilla").toString(), "node"))
        .containsExactly(options);
  }

  @Test
  void unitDoesNotWaitForThePortOfAnotherServer() throws IOException {
    assertThat(codesThatStopUnit()).contains(69);
  }

  /** A container shares its ports with no other server, so it retries after 69. */
  static Stream<Integer> codesThatNeedOperator() throws IOException {
    return codesThatStopUnit().filter(code -> code != 69);
  }

  private static Stream<Integer> codesThatStopUnit() throws IOException {
    String setting = "RestartPreventExitStatus=";
    return Files.readAllLines(Script.ROOT.resolve("deploy/systemd/flotilla.service")).stream()
        .filter(line -> line.startsWith(setting))
        .flatMap(line -> Pattern.compile(" ").splitAsStream(line.substring(setting.length())))
        .map(Integer::valueOf);
  }

  @ParameterizedTest
  @MethodSource("codesThatNeedOperator")
  void containerWaitsForOperator(int exitCode) throws Exception {
    Process container = startContainer(exitCode, "node --config file");
    try {
      await()
          .until(() -> Files.readString(scratch.resolve("log")).contains("a restart does not fix"));
      assertThat(container.isAlive()).isTrue();
      container.destroy();
      assertThat(container.waitFor()).isEqualTo(exitCode);
    } finally {
      container.destroyForcibly();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0, node --config file",
    "3, node --config file",
    "69, node --config file",
    "70, node --config file",
    "78, node --check",
    "78, node --config file --check",
    "1, node drain n1"
  })
  void containerExitsUnlessNodeNeedsOperator(int exitCode, String arguments) throws Exception {
    Process container = startContainer(exitCode, arguments);
    try {
      await().until(() -> !container.isAlive());
      assertThat(container.exitValue()).isEqualTo(exitCode);
    } finally {
      container.destroyForcibly();
    }
  }

  @Test
  void onlyLaterPodErasesNodeThatIsStillRetired() throws Exception {
    Path data = createVolume();
    Path lostAndFound = Files.createDirectory(data.resolveSibling("lost+found"));
    setClusterStatus("c0ffee", 7);

    runPod("removed", 3600, 77);
    runPod("removed", 0, 77);
    runPod("failing", 0, 1);
    runPod("later", 0, 77);
    assertThat(data).exists();

    runPod("later", 0, 0);
    assertThat(data).doesNotExist();
    assertThat(lostAndFound).exists();
  }

  @ParameterizedTest
  @CsvSource({"c0ffee, 8", "c0ffee, 3", "decade, 0"})
  void retiredDataIsKeptUnlessItsOwnClusterServes(String clusterId, int statusExitCode)
      throws Exception {
    Path data = createVolume();
    setClusterStatus(clusterId, statusExitCode);

    runPod("pod", 0, 77);
    runPod("pod", 0, 77);
    assertThat(data).exists();
  }

  @Test
  void erasureThatHasNotBegunEndsWithItsPod() throws Exception {
    Path data = createVolume();
    setClusterStatus("c0ffee", 0);

    runPod("before-recovery", 0, 77);
    runPod("after-recovery", 0, 0);
    assertThat(data).exists();
  }

  /** Returns the volume's identity file. */
  private Path createVolume() throws Exception {
    return Files.writeString(
        Files.createDirectory(scratch.resolve("volume")).resolve("node.identity"),
        "FLID\0c0ffee\0");
  }

  private void setClusterStatus(String clusterId, int exitCode) throws Exception {
    writeProgram(
        dist.resolve("bin/flotilla-status"),
        "echo '{ \"cluster_id\" : \"" + clusterId + "\" }'; exit " + exitCode);
  }

  /** Runs the entry point, as the chart does, with a node that exits with this code. */
  private void runPod(String pod, int uptimeSeconds, int exitCode) throws Exception {
    writeProgram(
        dist.resolve("bin/flotilla"), "[ $1 != status ] || exec \"$0-status\"; exit " + exitCode);
    Path entrypoint = dist.resolve("container/entrypoint");
    writeProgram(entrypoint, Files.readString(Script.ROOT.resolve("deploy/entrypoint")));
    Map<String, String> environment =
        Map.of(
            "SECONDS", Integer.toString(uptimeSeconds),
            "FLOTILLA_JOIN", "unused:36379",
            "FLOTILLA_SET_NODE_DIRECTORY", scratch.resolve("volume").toString(),
            "TMPDIR", Files.createDirectories(scratch.resolve(pod)).toString());
    Script container = Script.run(scratch, environment, "bash", entrypoint.toString(), "node");
    assertThat(container.exitCode()).as(container.err()).isEqualTo(exitCode);
  }
}
