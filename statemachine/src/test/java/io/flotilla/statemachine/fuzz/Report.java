package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.transcripts.ServerSubject;
import io.flotilla.statemachine.transcripts.Transcript;
import java.util.List;

/** Formats a finding: a transcript, both replies, and the command that reproduces it. */
final class Report {
  private Report() {}

  /**
   * Formats a finding.
   *
   * @param oracle supplies the replies recorded in the transcript
   */
  static String of(Fuzzer.Finding finding, List<String> commandGroups, RedisOracle oracle) {
    Minimizer.MinimizedCase minimized = finding.minimized();
    StringBuilder text = new StringBuilder();
    text.append(
        "---- seed %d (%s): %s, %d steps left of %d, %d runs%n"
            .formatted(
                finding.seed(),
                minimized.config(),
                minimized.difference().signature(),
                minimized.steps().size(),
                finding.steps(),
                minimized.runs()));
    String commands = transcript(minimized);
    text.append(isPlain(minimized) ? recorded(commands, minimized.config(), oracle) : commands);
    if (!minimized.steps().getLast().lines().contains(minimized.difference().line())) {
      text.append("# differs at: ").append(minimized.difference().line()).append('\n');
    }
    minimized.difference().format().forEach(line -> text.append("# ").append(line).append('\n'));
    text.append("reproduce: bin/fuzz --seed ").append(finding.seed()).append(" --commands 1");
    if (!commandGroups.equals(Fuzzer.commandGroups())) {
      text.append(" --families ").append(String.join(",", commandGroups));
    }
    return text.append('\n').toString();
  }

  /** Whether every step can be expressed in a transcript. */
  private static boolean isPlain(Minimizer.MinimizedCase minimized) {
    return minimized.difference().kind() != Difference.Kind.ORACLE
        && minimized.steps().stream()
            .allMatch(
                step -> step.kind() == Step.Kind.COMMAND || step.kind() == Step.Kind.SHORT_TTL);
  }

  /** Formats the commands as a transcript; step kinds that it cannot express become comments. */
  static String transcript(Minimizer.MinimizedCase minimized) {
    StringBuilder text = new StringBuilder();
    if (minimized.config().comparesEvents()) {
      text.append("@events on\n");
    }
    for (Step step : minimized.steps()) {
      if (step.kind() != Step.Kind.COMMAND) {
        text.append("# ").append(step.kind()).append('\n');
      }
      step.lines().forEach(line -> text.append("> ").append(line.formatted()).append('\n'));
      if (step.kind() == Step.Kind.SHORT_TTL) {
        text.append("@advance 5ms\n");
      }
    }
    return text.toString();
  }

  private static String recorded(String commands, CaseConfig config, RedisOracle oracle) {
    oracle.reset(config);
    try (ServerSubject resp2Session = oracle.redis().session(2);
        ServerSubject resp3Session = oracle.redis().session(3)) {
      return Transcript.of(commands)
          .recorded(resp2Session, resp3Session, Transcript.CheckFilter.ALL);
    }
  }
}
