package io.flotilla.conformance;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The output of one suite run over one file, parsed into events.
 *
 * <p>The suite prints {@code [ok]: NAME (N ms)}; {@code [err]: NAME in FILE} followed by details;
 * {@code [skip]: NAME} for a test in the skip file; and {@code [ignore]: …} for tests excluded by
 * tags. It repeats the errors after "The End". An error without a file name occurred outside any
 * test and aborted the enclosing block of tests.
 *
 * @param events the events in output order
 * @param inProgress the test that was running when the suite timed out, or null
 * @param ended whether the file ran to completion
 */
record SuiteOutput(List<Event> events, @Nullable String inProgress, boolean ended) {
  enum Kind {
    PASSED,
    FAILED,
    /** Skipped by name. */
    SKIPPED,
    /** Skipped by the suite because of its tags. */
    IGNORED,
    /** An error in the code around the tests. */
    BROKEN
  }

  /**
   * One test result or error.
   *
   * @param name the test name, or the first line of an error outside any test
   * @param details the lines printed below it, without a trailing newline
   */
  record Event(Kind kind, String name, String details) {}

  private static final int MAX_DETAIL_LINES = 12;
  private static final Pattern STATUS_PATTERN =
      Pattern.compile("\\[(ok|err|skip|ignore|exception|TIMEOUT)\\]: (.*)$");
  private static final Pattern MILLIS = Pattern.compile(" \\(\\d+ ms\\)$");
  private static final Pattern IN_FILE = Pattern.compile("^(.*) in tests/\\S+\\.tcl$");
  private static final Pattern DONE = Pattern.compile("^\\[\\d+/\\d+ done\\]: ");
  private static final Pattern IN_PROGRESS = Pattern.compile("=> \\(IN PROGRESS\\) (.*)$");

  static SuiteOutput of(List<String> lines) {
    Reader reader = new Reader();
    for (String line : lines) {
      if (!reader.accept(line)) {
        break;
      }
    }
    return reader.build();
  }

  private static final class Reader {
    private final List<Event> events = new ArrayList<>();
    private @Nullable Event open;
    private final List<String> details = new ArrayList<>();
    private @Nullable String inProgress;
    private boolean done;

    /** Parses a line. Returns false at the end of the relevant output. */
    boolean accept(String line) {
      if (line.strip().equals("The End")) {
        return false;
      }
      if (DONE.matcher(line).find()) {
        close();
        done = true;
        return true;
      }
      Matcher running = IN_PROGRESS.matcher(line);
      if (running.find()) {
        inProgress = running.group(1);
        return true;
      }
      Matcher mark = STATUS_PATTERN.matcher(line);
      if (mark.find()) {
        close();
        open(mark.group(1), mark.group(2));
      } else if (open != null && details.size() < MAX_DETAIL_LINES) {
        details.add(line.strip());
      }
      return true;
    }

    private void open(String status, String text) {
      switch (status) {
        case "ok" -> events.add(new Event(Kind.PASSED, MILLIS.matcher(text).replaceFirst(""), ""));
        case "skip" -> events.add(new Event(Kind.SKIPPED, text, ""));
        case "ignore" -> events.add(new Event(Kind.IGNORED, text, ""));
        case "err" -> {
          Matcher named = IN_FILE.matcher(text);
          open =
              named.matches()
                  ? new Event(Kind.FAILED, named.group(1), "")
                  : new Event(Kind.BROKEN, text, "");
        }
        default -> open = new Event(Kind.BROKEN, status + ": " + text, "");
      }
    }

    private void close() {
      if (open != null) {
        events.add(new Event(open.kind(), open.name(), String.join("\n", details).strip()));
        open = null;
        details.clear();
      }
    }

    SuiteOutput build() {
      close();
      return new SuiteOutput(List.copyOf(events), inProgress, done);
    }
  }
}
