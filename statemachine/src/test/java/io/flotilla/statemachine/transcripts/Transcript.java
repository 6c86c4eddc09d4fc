package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;

/**
 * A transcript: comments, commands with their expected replies, and directives such as advancing
 * time. See {@code README.md} in the transcripts directory for the format.
 */
public final class Transcript {
  private final Path file;
  private final List<Step> steps;

  private Transcript(Path file, List<Step> steps) {
    this.file = file;
    this.steps = steps;
  }

  /** One step of a transcript. */
  sealed interface Step {
    /** The lines in the file that are not rewritten. */
    List<String> lines();
  }

  /** Comments and blank lines. */
  record Prose(List<String> lines) implements Step {}

  /** {@code @advance 1500ms}: time passes. */
  record Advance(List<String> lines, long millis) implements Step {}

  /** {@code @fresh}: deletes all keys. */
  record Fresh(List<String> lines) implements Step {}

  /** {@code @events on}: from here on, keyspace notifications follow the replies. */
  record Events(List<String> lines, boolean on) implements Step {}

  /** A command, its expected reply and the annotations above it. */
  record Exchange(
      List<String> lines,
      int line,
      List<byte[]> command,
      String expected,
      List<String> events,
      boolean sorted,
      String ours,
      String since,
      String before)
      implements Step {
    byte[][] argv() {
      return command.toArray(byte[][]::new);
    }
  }

  /** A mismatch between the expected and the actual reply. */
  public record Difference(Path file, int line, String command, String expected, String actual) {
    @Override
    public String toString() {
      return "%s:%d%n%s%n  expected: %s%n  was:      %s"
          .formatted(file.getFileName(), line, command, expected, actual);
    }
  }

  // ---------------------------------------------------------------- reading

  /** Reads a transcript from a file. */
  public static Transcript read(Path file) {
    try {
      return new Transcript(file, new Reader(file, Files.readAllLines(file)).steps());
    } catch (IOException unreadable) {
      throw new UncheckedIOException(unreadable);
    }
  }

  /** Parses a transcript from a string. */
  public static Transcript of(String text) {
    Path placeholder = Path.of("transcript");
    return new Transcript(placeholder, new Reader(placeholder, text.lines().toList()).steps());
  }

  /** The number of commands in it. */
  public int commands() {
    return (int) steps.stream().filter(step -> step instanceof Exchange).count();
  }

  /** The commands in it, each as its arguments. */
  public List<byte[][]> commandLines() {
    return steps.stream()
        .filter(step -> step instanceof Exchange)
        .map(step -> ((Exchange) step).argv())
        .toList();
  }

  private static final class Reader {
    private final Path file;
    private final List<String> lines;
    private final List<Step> steps = new ArrayList<>();
    private int index;
    private List<String> annotations = new ArrayList<>();
    private boolean sorted;
    private String ours = "";
    private String since = "";
    private String before = "";

    Reader(Path file, List<String> lines) {
      this.file = file;
      this.lines = lines;
    }

    List<Step> steps() {
      while (index < lines.size()) {
        String line = lines.get(index);
        if (line.isBlank() || line.startsWith("#")) {
          steps.add(new Prose(List.of(line)));
          index++;
        } else if (line.startsWith("@")) {
          directive(line);
          index++;
        } else if (line.startsWith("> ")) {
          exchange();
        } else {
          throw syntaxError("line must start with #, @ or '> '");
        }
      }
      if (!annotations.isEmpty()) {
        throw syntaxError("annotation is not followed by a command");
      }
      return steps;
    }

    private void directive(String line) {
      String[] tokens = line.split(" ", 2);
      String rest = tokens.length > 1 ? tokens[1].strip() : "";
      switch (tokens[0]) {
        case "@advance" -> steps.add(new Advance(List.of(line), millis(rest)));
        case "@fresh" -> steps.add(new Fresh(List.of(line)));
        case "@events" -> {
          if (!rest.equals("on") && !rest.equals("off")) {
            throw syntaxError("expected @events on or @events off");
          }
          steps.add(new Events(List.of(line), rest.equals("on")));
        }
        case "@sorted" -> {
          sorted = true;
          annotations.add(line);
        }
        case "@ours" -> {
          if (rest.isEmpty()) {
            throw syntaxError("@ours requires a reason");
          }
          ours = rest;
          annotations.add(line);
        }
        case "@since" -> {
          if (!ServerVersion.isRequirement(rest)) {
            throw syntaxError("expected a Redis version such as @since 8.0, or @since valkey");
          }
          since = rest;
          annotations.add(line);
        }
        case "@before" -> {
          if (!ServerVersion.isVersion(rest)) {
            throw syntaxError("expected a Redis version such as @before 8.0");
          }
          before = rest;
          annotations.add(line);
        }
        default -> throw syntaxError("unknown directive " + tokens[0]);
      }
    }

    private long millis(String text) {
      if (text.endsWith("ms")) {
        return Long.parseLong(text.substring(0, text.length() - 2));
      }
      if (text.endsWith("s")) {
        return 1000 * Long.parseLong(text.substring(0, text.length() - 1));
      }
      throw syntaxError("expected a duration such as @advance 10ms or @advance 10s");
    }

    private void exchange() {
      int line = index + 1;
      List<String> raw = new ArrayList<>(annotations);
      String text = lines.get(index++);
      raw.add(text);
      StringBuilder expected = new StringBuilder();
      while (index < lines.size() && !endsReply(lines.get(index))) {
        expected.append(expected.isEmpty() ? "" : "\n").append(lines.get(index++));
      }
      List<String> events = new ArrayList<>();
      while (index < lines.size() && lines.get(index).startsWith("* ")) {
        events.add(lines.get(index++).substring(2));
      }
      byte[][] argv = Notation.arguments(text.substring(2));
      if (argv.length == 0) {
        throw syntaxError("missing command");
      }
      steps.add(
          new Exchange(
              raw, line, List.of(argv), expected.toString(), events, sorted, ours, since, before));
      annotations = new ArrayList<>();
      sorted = false;
      ours = "";
      since = "";
      before = "";
    }

    private static boolean endsReply(String line) {
      return line.isBlank()
          || line.startsWith("# ")
          || line.equals("#")
          || line.startsWith("@")
          || line.startsWith("> ")
          || line.startsWith("* ");
    }

    private IllegalArgumentException syntaxError(String message) {
      return new IllegalArgumentException(file + ":" + (index + 1) + ": " + message);
    }
  }

  // ---------------------------------------------------------------- running

  /** Runs the transcript from the start and returns the mismatches. */
  public List<Difference> differences(Subject subject, CheckFilter checkFilter) {
    List<Difference> differences = new ArrayList<>();
    play(
        subject,
        (exchange, actual, events) -> {
          if (!checkFilter.isChecked(exchange)) {
            return;
          }
          String expected = expected(exchange, subject);
          String formatted = Notation.format(canonical(exchange, subject.asReceived(actual)));
          if (!formatted.equals(expected)) {
            differences.add(difference(exchange, expected, formatted));
          }
          if (!events.equals(exchange.events())) {
            differences.add(
                difference(exchange, "events " + exchange.events(), "events " + events));
          }
        });
    return differences;
  }

  /** Selects the exchanges that are checked for a subject. */
  @FunctionalInterface
  public interface CheckFilter {
    /** Checks every exchange. */
    CheckFilter ALL = exchange -> true;

    /** Whether this exchange is checked. */
    boolean isChecked(Exchange exchange);

    /** Selects the exchanges that apply to this server. */
    static CheckFilter realRedis(ServerVersion version) {
      return exchange ->
          exchange.ours().isEmpty()
              && (exchange.since().isEmpty() || version.meets(exchange.since()))
              && (exchange.before().isEmpty()
                  || (!version.isValkey() && version.isBefore(exchange.before())));
    }
  }

  private static String expected(Exchange exchange, Subject subject) {
    if (exchange.expected().isEmpty()) {
      return "(no reply is written)";
    }
    return Notation.format(
        canonical(exchange, subject.asReceived(Notation.parse(exchange.expected()))));
  }

  private static Reply canonical(Exchange exchange, Reply reply) {
    return exchange.sorted() ? Notation.sorted(reply) : reply;
  }

  private Difference difference(Exchange exchange, String expected, String actual) {
    return new Difference(file, exchange.line(), exchange.lines().getLast(), expected, actual);
  }

  private void play(Subject subject, Listener listener) {
    subject.reset();
    subject.listen(false);
    boolean listening = false;
    for (Step step : steps) {
      switch (step) {
        case Prose prose -> {}
        case Advance advance -> subject.advance(advance.millis());
        case Fresh fresh -> subject.reset();
        case Events events -> {
          listening = events.on();
          subject.listen(listening);
        }
        case Exchange exchange -> {
          Reply reply = subject.execute(exchange.argv());
          listener.onReply(exchange, reply, listening ? subject.events() : List.of());
        }
      }
    }
  }

  @FunctionalInterface
  private interface Listener {
    void onReply(Exchange exchange, Reply actual, List<String> events);
  }

  // ---------------------------------------------------------------- rewriting

  /** The reply and keyspace notifications of one exchange. */
  record Result(Reply reply, List<String> events) {}

  /** Returns a subject's results, one per exchange. */
  List<Result> results(Subject subject) {
    List<Result> results = new ArrayList<>();
    play(subject, (exchange, reply, events) -> results.add(new Result(reply, events)));
    return results;
  }

  /**
   * Returns the text with the checked replies replaced by a server's. Each logical reply is
   * reconstructed from its RESP3 and RESP2 forms.
   */
  public String recorded(Subject resp2, Subject resp3, CheckFilter checkFilter) {
    List<Result> flat = results(resp2);
    List<Result> rich = results(resp3);
    List<Result> logical = new ArrayList<>();
    for (int i = 0; i < rich.size(); i++) {
      logical.add(
          new Result(
              Notation.merged(rich.get(i).reply(), flat.get(i).reply()), rich.get(i).events()));
    }
    return rewritten(logical, (exchange, index) -> checkFilter.isChecked(exchange));
  }

  /**
   * Returns the text with the expected replies replaced by these results wherever {@code chosen}
   * accepts the exchange and its index.
   */
  String rewritten(List<Result> results, BiPredicate<Exchange, Integer> chosen) {
    StringBuilder text = new StringBuilder();
    int next = 0;
    for (Step step : steps) {
      for (String line : step.lines()) {
        text.append(line).append('\n');
      }
      if (step instanceof Exchange exchange) {
        int at = next++;
        if (chosen.test(exchange, at)) {
          Reply reply = canonical(exchange, results.get(at).reply());
          text.append(Notation.format(reply)).append('\n');
          results.get(at).events().forEach(event -> text.append("* ").append(event).append('\n'));
        } else {
          if (!exchange.expected().isEmpty()) {
            text.append(exchange.expected()).append('\n');
          }
          exchange.events().forEach(event -> text.append("* ").append(event).append('\n'));
        }
      }
    }
    return text.toString();
  }

  /** Formats a keyspace notification as it appears after a reply. */
  static String event(String name, byte[] key) {
    String text = Ascii.text(key);
    boolean plain = !text.isEmpty() && text.chars().allMatch(c -> c > ' ' && c < 127 && c != '"');
    return name + " " + (plain ? text : Notation.quoted(key));
  }
}
