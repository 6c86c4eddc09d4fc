package io.flotilla.tidy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Lints the files of all modules in the repository, and verifies that each check can fail. */
final class TidyTest {
  /** The unmodified Maven wrapper script, which has tabs in a here-document. */
  private static final Set<String> THIRD_PARTY_FILES = Set.of("mvnw");

  /** Directories written by builds, editors, git or running nodes; never checked. */
  private static final Set<String> IGNORED_DIRECTORIES =
      Set.of("target", ".git", ".flotilla", ".idea", ".vscode", ".settings", "results");

  private static final Path ROOT = root();

  @Test
  void filesAreTidy() throws IOException {
    List<Path> files = files();
    List<String> violations = new ArrayList<>();
    for (Path file : files) {
      String text = Files.readString(file, StandardCharsets.ISO_8859_1);
      String path = ROOT.relativize(file).toString().replace('\\', '/');
      if (text.indexOf('\0') < 0 && !THIRD_PARTY_FILES.contains(path)) {
        violations.addAll(Tidy.violations(path, path.endsWith(".patch") ? ownLines(text) : text));
      }
    }

    assertThat(files)
        .as("files that were read")
        .hasSizeGreaterThan(50)
        .contains(ROOT.resolve("pom.xml"));
    assertThat(violations).isEmpty();
  }

  /** Blanks the context and removed lines of a patch, which belong to another project. */
  private static String ownLines(String patch) {
    return patch.replaceAll("(?m)^[ -].*$", "-");
  }

  /** Pages are also read in terminals and diffs; .editorconfig sets their width. */
  @Test
  void pagesRespectEditorconfigLineLength() throws IOException {
    Map<String, String> texts = texts();
    PageWidth width = PageWidth.of(texts.getOrDefault(".editorconfig", ""));
    List<String> violations = new ArrayList<>();
    texts.forEach((path, text) -> violations.addAll(width.violations(path, text)));

    assertThat(texts).containsKey("README.md");
    assertThat(violations).isEmpty();
  }

  @Test
  void referencesInCommentsAndPagesResolve() throws IOException {
    assertThat(new Citations(texts()).violations()).isEmpty();
  }

  @Test
  void everyPackageHasPackageInfo() throws IOException {
    Set<String> packages = new TreeSet<>();
    Set<String> described = new TreeSet<>();
    for (Path file : files()) {
      String path = ROOT.relativize(file).toString().replace('\\', '/');
      int start = path.indexOf("/java/io/flotilla");
      if (start < 0 || !path.endsWith(".java")) {
        continue;
      }
      String name =
          path.substring(start + "/java/".length(), path.lastIndexOf('/')).replace('/', '.');
      packages.add(name);
      if (path.endsWith("/package-info.java")) {
        assertThat(Files.readString(file)).as(path).startsWith("/**").contains("@NullMarked");
        described.add(name);
      }
    }

    assertThat(packages).isNotEmpty();
    packages.removeAll(described);
    assertThat(packages).as("packages without package-info.java").isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "docs/a.md            | \"a\\tb\\n\"                              | tab",
        "docs/a.md            | \"a \\n\"                                 | space",
        "docs/a.md            | \"a\\r\\n\"                               | carriage",
        "node/src/A.java      | \"// TO_DO later\\n\"                     | debt",
        "node/src/A.java      | \"// FIX_ME\\n\"                          | debt",
        "node/src/A.java      | \"/* XX_X */\\n\"                         | debt",
        "node/src/test/A.java | \"@Dis_abled\\n\"                         | test",
        "node/src/test/A.java | \"Thread.sl_eep(1);\\n\"                  | sleeps",
        "node/src/test/A.java | \"TimeUnit.SECONDS.sl_eep(1);\\n\"        | sleeps",
        "docs/a.md            | \"see /ho_me/someone\\n\"                 | path",
        "docs/a.md            | \"see (/wo_rk/tree)\\n\"                  | path",
        "docs/a.md            | \"a\"                                     | newline",
        "docs/a.md            | \"a\\n\\n\"                               | empty",
      })
  void eachRuleDetectsViolation(String path, String escaped, String violation) {
    String text =
        escaped.replace("_", "").replace("\\t", "\t").replace("\\r", "\r").replace("\\n", "\n");

    assertThat(Tidy.violations(path, text)).singleElement().asString().contains(violation);
  }

  @Test
  void lineLengthAppliesOnlyToWrappableLines() {
    PageWidth width = PageWidth.of("[*.md]\nmax_line_length = 10\n");
    String page =
        """
        ten chars…
        eleven char
        | a table is long |

            code is long
        - ten chars…
            and no code here

        <!-- bin/a writes this -->
        what is written is long
        <!-- to here -->
        averylongword
        """;

    assertThat(width.violations("docs/a.md", page))
        .extracting(violation -> violation.substring(0, violation.indexOf(' ')))
        .containsExactly("docs/a.md:2", "docs/a.md:6", "docs/a.md:7", "docs/a.md:11");
    assertThat(width.violations("node/A.java", page)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      value = {
        "docs/b.md   | \"see [a](a.md#two-words), `Known` and `known.txt`\" | \"\"",
        "docs/b.md   | \"see [a](gone.md)\"                               | gone.md",
        "docs/b.md   | \"see [a](a.md#gone)\"                             | \"#gone\"",
        "docs/b.md   | \"see `Gone`\"                                     | Gone",
        "docs/b.md   | \"see `gone.txt`\"                                 | gone.txt",
        "node/A.java | \"// see docs/a.md and docs/a\"                    | \"\"",
        "node/A.java | \"// see node/gone.txt\"                           | node/gone.txt",
        "node/A.java | \" * see GONE.md\"                                 | GONE.md",
        "node/A.java | \" * (docs/a.md#two-words, decision 0001)\"        | \"\"",
        "node/A.java | \" * (docs/a.md#gone)\"                            | \"#gone\"",
        "node/A.java | \" * decision 0002\"                               | 0002",
        "bin/a       | \"cat docs/gone.md # and docs/a.md\"               | \"\"",
        "bin/a       | \"cat docs/a.md # and docs/gone.md\"               | docs/gone.md",
      })
  void brokenReferenceIsReported(String path, String text, String missing) {
    Map<String, String> texts = new TreeMap<>();
    texts.put("docs/a.md", "# Two words!\n");
    texts.put("docs/decisions/0001-one.md", "");
    texts.put("node/Known.java", "record Known() {}");
    texts.put("node/known.txt", "");
    texts.put(path, text);

    List<String> violations = new Citations(texts).violations();

    if (missing.isEmpty()) {
      assertThat(violations).isEmpty();
    } else {
      assertThat(violations).isNotEmpty().allMatch(violation -> violation.contains(missing));
    }
  }

  @Test
  void cleanFilesHaveNoViolations() {
    assertThat(
            Tidy.violations(
                "node/src/main/A.java", "Thread.sl".concat("eep(1); // SET key value XX\n")))
        .isEmpty();
    assertThat(Tidy.violations("bin/a", "#!/usr/bin/env bash\nexec /usr/bin/java\n")).isEmpty();
    assertThat(Tidy.violations("docs/empty", "")).isEmpty();
  }

  /** The contents of all files, by path. */
  private static Map<String, String> texts() throws IOException {
    Map<String, String> texts = new TreeMap<>();
    for (Path file : files()) {
      String text = new String(Files.readAllBytes(file), StandardCharsets.UTF_8);
      String path = ROOT.relativize(file).toString().replace('\\', '/');
      texts.put(path, text.indexOf('\0') < 0 && !THIRD_PARTY_FILES.contains(path) ? text : "");
    }
    return texts;
  }

  private static List<Path> files() throws IOException {
    List<Path> files = new ArrayList<>();
    collect(ROOT, files);
    return files;
  }

  private static void collect(Path directory, List<Path> files) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      for (Path entry : entries.sorted().toList()) {
        if (IGNORED_DIRECTORIES.contains(entry.getFileName().toString())
            || Files.isSymbolicLink(entry)) {
          continue;
        }
        if (Files.isDirectory(entry)) {
          collect(entry, files);
        } else if (Files.isRegularFile(entry)) {
          files.add(entry);
        }
      }
    }
  }

  private static Path root() {
    Path directory = Path.of("").toAbsolutePath();
    while (!Files.exists(directory.resolve("mvnw"))) {
      directory = directory.getParent();
      if (directory == null) {
        throw new IllegalStateException(
            "cannot find the repository root: no mvnw in the working directory or above it");
      }
    }
    return directory;
  }
}
