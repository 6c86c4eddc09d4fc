package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.transcripts.ServerVersion;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;

/** Command templates by command group, read from {@code fuzz/commands.txt}. */
final class Grammar {
  private static final String FILE = "/fuzz/commands.txt";
  private static final int MANY = 200;
  private static final int SOME = 20;
  private static final int FEW = 4;

  private final TreeMap<String, List<Form>> commandGroups = new TreeMap<>();

  /** A command template: a list of parts that expand to arguments. */
  record Form(List<Part> parts) {}

  /** A part of a template. */
  sealed interface Part {}

  /** A literal, or a choice of literals. */
  record Literals(List<String> choices) implements Part {}

  /** A sequence of argument kinds, one letter each, repeated up to {@code maxRepeats} times. */
  record Kinds(String letters, int maxRepeats) implements Part {}

  /** Optional parts. */
  record OptionalParts(List<Part> parts) implements Part {}

  private Grammar() {}

  /** Reads the templates that this oracle understands. */
  static Grammar read(ServerVersion oracle) {
    return read(FILE, oracle);
  }

  /** Reads the templates of another resource. */
  static Grammar read(String file, ServerVersion oracle) {
    Grammar grammar = new Grammar();
    try (InputStream in = Grammar.class.getResourceAsStream(file)) {
      if (in == null) {
        throw new IllegalStateException(file + " is missing");
      }
      BufferedReader lines = new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8));
      List<Form> group = List.of();
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        if (line.startsWith("[")) {
          group = new ArrayList<>();
          grammar.commandGroups.put(line.substring(1, line.length() - 1), group);
        } else if (!line.isBlank() && !line.startsWith("# ") && !line.equals("#")) {
          template(line, oracle).map(Grammar::form).ifPresent(group::add);
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return grammar;
  }

  /** Returns the line without its prefixes, unless it has some and the oracle meets none. */
  private static Optional<String> template(String line, ServerVersion oracle) {
    String rest = line;
    boolean understood = !line.startsWith("@");
    while (rest.startsWith("@")) {
      String[] parts = rest.substring(1).split(" ", 2);
      if (parts.length < 2 || !ServerVersion.isRequirement(parts[0])) {
        throw new IllegalArgumentException("expected @8.8 or @valkey before a template: " + line);
      }
      understood |= oracle.meets(parts[0]);
      rest = parts[1];
    }
    return understood ? Optional.of(rest) : Optional.empty();
  }

  /** The command group names, sorted. */
  List<String> names() {
    return List.copyOf(commandGroups.keySet());
  }

  /** The templates of the given command groups. */
  List<Form> forms(Collection<String> names) {
    List<Form> forms = new ArrayList<>();
    for (String name : names) {
      List<Form> group = commandGroups.get(name);
      if (group == null) {
        throw new IllegalArgumentException(
            "unknown command group '"
                + name
                + "'; expected one of: "
                + String.join(", ", commandGroups.keySet()));
      }
      forms.addAll(group);
    }
    return forms;
  }

  private static Form form(String line) {
    List<Part> parts = new ArrayList<>();
    List<Part> optionalParts = null;
    for (String each : line.split(" ", -1)) {
      String token = each;
      if (token.startsWith("{")) {
        optionalParts = new ArrayList<>();
        token = token.substring(1);
      }
      boolean closesOptional = token.endsWith("}");
      if (closesOptional) {
        token = token.substring(0, token.length() - 1);
      }
      Part part = part(token, parts.isEmpty());
      if (optionalParts == null) {
        parts.add(part);
      } else {
        optionalParts.add(part);
        if (closesOptional) {
          parts.add(new OptionalParts(List.copyOf(optionalParts)));
          optionalParts = null;
        }
      }
    }
    return new Form(List.copyOf(parts));
  }

  private static Part part(String token, boolean first) {
    if (token.endsWith("…")) {
      return new Kinds(token.substring(0, token.length() - 1), MANY);
    }
    if (token.length() > 1 && token.endsWith("+")) {
      return new Kinds(token.substring(0, token.length() - 1), FEW);
    }
    if (token.length() == 1 && !first) {
      return new Kinds(token, 1);
    }
    return new Literals(List.of(token.split("\\|", -1)));
  }

  /** Expands a template into arguments, generating each according to its letter. */
  static List<String> arguments(Form form, Random random, ArgumentGenerator values) {
    List<String> argv = new ArrayList<>();
    form.parts().forEach(part -> add(part, random, values, argv));
    return argv;
  }

  /**
   * Picks a repeat count up to {@code maxRepeats}. Large counts are rare because they cost as much
   * as everything else together.
   */
  private static int repeatCount(int maxRepeats, Random random) {
    return 1 + random.nextInt(maxRepeats == MANY && random.nextInt(5) != 0 ? SOME : maxRepeats);
  }

  private static void add(Part part, Random random, ArgumentGenerator values, List<String> argv) {
    switch (part) {
      case Literals literals ->
          argv.add(literals.choices().get(random.nextInt(literals.choices().size())));
      case Kinds kinds -> {
        for (int i = repeatCount(kinds.maxRepeats(), random); i > 0; i--) {
          kinds.letters().chars().forEach(letter -> argv.add(values.generate((char) letter)));
        }
      }
      case OptionalParts optional -> {
        if (random.nextInt(5) < 2) {
          optional.parts().forEach(each -> add(each, random, values, argv));
        }
      }
    }
  }
}
