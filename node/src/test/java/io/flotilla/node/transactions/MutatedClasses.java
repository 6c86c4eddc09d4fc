package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;

/**
 * Loads a second copy of the product and its tests, in which bugs can be switched on. Each bug
 * becomes a conditional expression in a copy of the source, so one compilation serves them all.
 */
final class MutatedClasses extends ClassLoader {
  private static final String ACTIVE = "tests.mutation";

  /**
   * The replacement of one expression. The expressions of two mutations are equal or disjoint.
   *
   * @param type the name of a class, after {@code io.flotilla}
   * @param quotation text that occurs once in its source, with the expression in square brackets
   */
  record Mutation(String name, String type, String quotation, String replacement) {}

  private final Path directory;

  /** Compiles the mutated classes in an empty directory. */
  MutatedClasses(List<Mutation> mutations, Path directory) throws IOException {
    super(MutatedClasses.class.getClassLoader());
    this.directory = directory;
    setDefaultAssertionStatus(true); // Maven enables them only in its own class loader.
    List<String> arguments =
        new ArrayList<>(
            List.of(
                "-proc:none",
                "-nowarn",
                "-cp",
                System.getProperty("java.class.path"),
                "-d",
                directory.toString()));
    for (String type : mutations.stream().map(Mutation::type).distinct().toList()) {
      Path file =
          Path.of(
              "..",
              type.substring(0, type.indexOf('.')),
              "src/main/java/io/flotilla",
              type.replace('.', '/') + ".java");
      String source =
          mutate(
              Files.readString(file),
              mutations.stream().filter(each -> each.type.equals(type)).toList());
      arguments.add(Files.writeString(directory.resolve(file.getFileName()), source).toString());
    }
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    if (ToolProvider.getSystemJavaCompiler()
            .run(null, errors, errors, arguments.toArray(String[]::new))
        != 0) {
      throw new AssertionError(
          "the mutations do not compile: " + errors.toString(StandardCharsets.UTF_8));
    }
  }

  private static String mutate(String source, List<Mutation> mutations) {
    NavigableMap<Integer, String> insertions = new TreeMap<>();
    for (Mutation mutation : mutations) {
      String regex =
          Pattern.quote(mutation.quotation)
              .replaceFirst("\\[(.*)]", "\\\\E(\\\\Q$1\\\\E)\\\\Q")
              .replace(" ", "\\E\\s+\\Q");
      List<MatchResult> matches = Pattern.compile(regex).matcher(source).results().toList();
      assertThat(matches).as("update %s to match the product's source", mutation).hasSize(1);
      insertions.merge(
          matches.getFirst().start(1),
          "(\"%s\".equals(System.getProperty(\"%s\")) ? %s : "
              .formatted(mutation.name, ACTIVE, mutation.replacement),
          String::concat);
      insertions.merge(matches.getFirst().end(1), ")", String::concat);
    }
    StringBuilder mutated = new StringBuilder(source);
    insertions.descendingMap().forEach((offset, text) -> mutated.insert(offset.intValue(), text));
    return mutated.toString();
  }

  /** Calls the task with one mutation switched on. */
  static <T> T with(String name, Supplier<T> task) {
    System.setProperty(ACTIVE, name);
    try {
      return task.get();
    } finally {
      System.clearProperty(ACTIVE);
    }
  }

  @Override
  protected synchronized Class<?> loadClass(String name, boolean resolve)
      throws ClassNotFoundException {
    if (!name.startsWith("io.flotilla.")) {
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    return loaded != null ? loaded : findClass(name);
  }

  @Override
  protected Class<?> findClass(String name) throws ClassNotFoundException {
    String file = name.replace('.', '/') + ".class";
    Path mutated = directory.resolve(file);
    try (InputStream in =
        Files.exists(mutated) ? Files.newInputStream(mutated) : getResourceAsStream(file)) {
      if (in == null) {
        throw new ClassNotFoundException(name);
      }
      byte[] bytes = in.readAllBytes();
      return defineClass(name, bytes, 0, bytes.length);
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }
}
