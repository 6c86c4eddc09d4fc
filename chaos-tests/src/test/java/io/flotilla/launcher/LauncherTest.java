package io.flotilla.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.jar.JarFile;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An operator's first commands must work from a fresh checkout and from a copied distribution, or
 * report what is wrong.
 */
@Tag("slow")
final class LauncherTest {
  private static final String LAUNCHER = Script.ROOT.resolve("bin/flotilla").toString();
  private static final Pattern LOCAL_LINK = Pattern.compile("]\\((?!https?:)([^)#\\s]+)");

  @TempDir Path scratch;

  /** The first call may assemble the distribution, and then prints its progress. */
  @BeforeAll
  static void assembleDistribution(@TempDir Path directory) throws Exception {
    Script version = Script.run(directory, Map.of("FLOTILLA_AOT", "wait"), LAUNCHER, "--version");
    assertThat(version.exitCode()).as(version.err()).isZero();
  }

  private static String projectVersion() throws IOException {
    String pom = Files.readString(Script.ROOT.resolve("pom.xml"));
    return pom.substring(
        pom.indexOf("<version>") + "<version>".length(), pom.indexOf("</version>"));
  }

  @Test
  void cliRunsFromCurrentBuild() throws Exception {
    Script version = Script.run(scratch, Map.of(), LAUNCHER, "--version");

    assertThat(version.exitCode()).as(version.err()).isZero();
    assertThat(version.out()).startsWith("flotilla " + projectVersion());
    assertThat(version.err()).isEmpty();
  }

  @Test
  void nodeWithoutConfigPrintsUsage() throws Exception {
    Script node = Script.run(scratch, Map.of(), LAUNCHER, "node");

    assertThat(node.exitCode()).isNotZero();
    assertThat(node.err()).contains("--config");
  }

  @Test
  void nodeHelpListsSubcommands() throws Exception {
    Script help = Script.run(scratch, Map.of(), LAUNCHER, "node", "--help");

    assertThat(help.exitCode()).as(help.err()).isZero();
    assertThat(help.out()).contains("drain", "replace", "--config FILE");
  }

  /**
   * An image has its bin directory on the PATH, where the source tree's bin/test would shadow
   * test(1).
   */
  @Test
  void distributionContainsOnlyUserPrograms() throws Exception {
    Path dist = Script.ROOT.resolve("target/dist/current").toRealPath();
    try (Stream<Path> programs = Files.list(dist.resolve("bin")).filter(Files::isRegularFile)) {
      assertThat(programs.map(p -> p.getFileName().toString())).containsExactly("flotilla");
    }
    assertThat(dist.resolve("docs/reference/config.md")).exists();
  }

  @Test
  void pagesHaveNoDeadLinks() throws IOException {
    Path dist = Script.ROOT.resolve("target/dist/current").toRealPath();
    List<Path> targets = new ArrayList<>();
    try (Stream<Path> files = Files.walk(dist)) {
      for (Path page : files.filter(file -> file.toString().endsWith(".md")).toList()) {
        Matcher link = LOCAL_LINK.matcher(Files.readString(page));
        while (link.find()) {
          targets.add(page.resolveSibling(link.group(1)).normalize());
        }
      }
    }

    assertThat(targets).contains(dist.resolve("docs/scaling.md"), dist.resolve("CHANGELOG.md"));
    assertThat(targets.stream().filter(target -> !Files.exists(target))).isEmpty();
  }

  @Test
  void librariesAreExactlyThoseInManifests() throws IOException {
    Path dist = Script.ROOT.resolve("target/dist/current").toRealPath();
    List<String> listed = new ArrayList<>();
    for (String program : List.of("flotilla-node.jar", "flotilla-cli.jar")) {
      try (JarFile jar = new JarFile(dist.resolve(program).toFile())) {
        String classPath = jar.getManifest().getMainAttributes().getValue("Class-Path");
        listed.addAll(List.of(classPath.split(" ", -1)));
      }
    }

    try (Stream<Path> libraries = Files.list(dist.resolve("lib"))) {
      assertThat(libraries.map(jar -> "lib/" + jar.getFileName())).hasSameElementsAs(listed);
    }
  }

  /** As in cron, systemd and many containers. */
  @Test
  void nonAsciiFileNamesWorkWithoutLocale() throws Exception {
    Path script = scratch.resolve("script"); // the test itself may run without a locale
    Files.writeString(script, ": >größe.rdb\nexec '%s' import größe.rdb\n".formatted(LAUNCHER));
    Script empty = Script.run(scratch, Map.of("LC_ALL", "C"), "sh", script.toString());

    assertThat(empty.err()).contains("größe.rdb is empty");
  }

  @Test
  void copiedDistributionRuns() throws Exception {
    Path copy = scratch.resolve("copy");
    copyTree(Script.ROOT.resolve("target/dist/current").toRealPath(), copy);
    Path link = Files.createSymbolicLink(scratch.resolve("flotilla"), copy.resolve("bin/flotilla"));

    Script version =
        Script.run(scratch, Map.of("FLOTILLA_PACKAGED", ""), link.toString(), "--version");

    assertThat(version.exitCode()).as(version.err()).isZero();
    assertThat(version.out()).startsWith("flotilla " + projectVersion());
  }

  @Test
  void aotCachesAreBuiltAndStaleOnesAreHarmless() throws Exception {
    Path dist = Script.ROOT.resolve("target/dist/current").toRealPath();
    try (Stream<Path> caches = Files.walk(dist.resolve("aot"))) {
      assertThat(caches.filter(Files::isRegularFile).map(p -> p.getFileName().toString()))
          .as("the build uses JDK 25 or later")
          .containsExactlyInAnyOrder("cli.aot", "node.aot", "jars");
    }

    Path copy = scratch.resolve("stale");
    copyTree(dist, copy);
    try (Stream<Path> caches = Files.walk(copy.resolve("aot"))) {
      for (Path cache : caches.filter(p -> p.toString().endsWith(".aot")).toList()) {
        Files.writeString(cache, "no cache");
      }
    }
    Map<String, String> stale = Map.of("FLOTILLA_PACKAGED", "", "FLOTILLA_DIST", copy.toString());
    Script version = Script.run(scratch, stale, LAUNCHER, "--version");
    assertThat(version.exitCode()).as(version.err()).isZero();
    assertThat(version.out())
        .as("JVM warnings do not go to standard output")
        .startsWith("flotilla ");
    assertThat(version.err()).contains("AOT cache");

    Files.setLastModifiedTime(copy.resolve("flotilla-cli.jar"), FileTime.fromMillis(0));
    Script copied = Script.run(scratch, stale, LAUNCHER, "--version");
    assertThat(copied.err()).as("after cp -r, which changes the jars' timestamps").isEmpty();

    try (Stream<Path> caches = Files.walk(copy.resolve("aot"))) {
      for (Path cache : caches.filter(Files::isRegularFile).toList()) {
        Files.delete(cache);
      }
    }
    Script node = Script.run(scratch, stale, LAUNCHER, "node");
    assertThat(node.err().lines().filter(l -> l.contains("start-up cache"))).hasSize(1);
    assertThat(node.exitCode()).as("as with a cache").isEqualTo(64);
  }

  @Test
  void invalidJavaHomeIsReported() throws Exception {
    Script rejected =
        Script.run(
            scratch, Map.of("FLOTILLA_JAVA_HOME", scratch.toString()), LAUNCHER, "--version");

    assertThat(rejected.exitCode()).isEqualTo(69);
    assertThat(rejected.err()).contains("FLOTILLA_JAVA_HOME=" + scratch).contains("21 or later");
  }

  @Test
  void distributionRunsOnRuntimeWithoutCompiler() throws Exception {
    Path java = Path.of(System.getProperty("java.home"));
    Path runTime = scratch.resolve("run-time");
    Files.createDirectories(runTime.resolve("bin"));
    Files.createSymbolicLink(runTime.resolve("bin/java"), java.resolve("bin/java"));
    Files.copy(java.resolve("release"), runTime.resolve("release"));
    Map<String, String> named = Map.of("FLOTILLA_JAVA_HOME", runTime.toString());

    assertThat(Script.run(scratch, named, LAUNCHER, "--version").exitCode())
        .as("in a source tree, which may need a build")
        .isEqualTo(69);
    Path dist = Script.ROOT.resolve("target/dist/current").toRealPath();
    Script version =
        Script.run(scratch, named, dist.resolve("bin/flotilla").toString(), "--version");
    assertThat(version.exitCode()).as(version.err()).isZero();
  }

  @Test
  void invalidDistributionIsReported() throws Exception {
    Script rejected =
        Script.run(scratch, Map.of("FLOTILLA_DIST", scratch.toString()), LAUNCHER, "--version");

    assertThat(rejected.exitCode()).isEqualTo(70);
    assertThat(rejected.err()).contains(scratch.toString());
  }

  @Test
  void newestJdkIsSelected() throws Exception {
    Path old = jdk("old", "17.0.15");
    Path newer = jdk("newer", "21.0.7");
    Path newest = jdk("newest", "9999.0.1");
    String script =
        ". '%s/bin/lib/jdk.sh'; newest_jdk; jdk_feature_version '%s'; jdk_feature_version '%s'"
            .formatted(Script.ROOT, newer, old);

    Script found =
        Script.run(
            scratch,
            Map.of("JAVA_HOME", newer.toString(), "SDKMAN_DIR", sdkmanWith(old, newest).toString()),
            "sh",
            "-c",
            script);

    assertThat(found.out().lines()).hasSize(3).last().isEqualTo("17");
    assertThat(found.out().lines().skip(1)).first().isEqualTo("21");
    assertThat(Path.of(found.out().lines().findFirst().orElseThrow()).toRealPath())
        .isEqualTo(newest.toRealPath());
  }

  /** Creates a directory that the JDK finder accepts as a JDK. */
  private Path jdk(String name, String version) throws IOException {
    Path home = Files.createDirectories(scratch.resolve(name));
    Path bin = Files.createDirectories(home.resolve("bin"));
    for (String tool : new String[] {"java", "javac"}) {
      assertThat(Files.createFile(bin.resolve(tool)).toFile().setExecutable(true)).isTrue();
    }
    Files.writeString(
        home.resolve("release"), "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"" + version + "\"\n");
    return home;
  }

  private Path sdkmanWith(Path... jdks) throws IOException {
    Path candidates = Files.createDirectories(scratch.resolve("sdkman/candidates/java"));
    for (Path jdk : jdks) {
      Files.createSymbolicLink(candidates.resolve(jdk.getFileName()), jdk);
    }
    return scratch.resolve("sdkman");
  }

  private static void copyTree(Path from, Path to) throws IOException {
    try (Stream<Path> entries = Files.walk(from)) {
      for (Path entry : entries.toList()) {
        Files.copy(
            entry,
            to.resolve(from.relativize(entry).toString()),
            java.nio.file.StandardCopyOption.COPY_ATTRIBUTES);
      }
    }
  }
}
