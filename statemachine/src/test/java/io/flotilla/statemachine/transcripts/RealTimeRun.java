package io.flotilla.statemachine.transcripts;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Transcript.CheckFilter;
import io.flotilla.statemachine.transcripts.Transcript.Difference;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Runs a transcript against a server whose clock keeps running.
 *
 * <p>A transcript assumes that commands take no time, so a stall can expire a key too early or
 * change a TTL. This class measures the delay of each command. If replies differ, it replays the
 * transcript on a bare state machine with those delays. Where that machine's reply changes too, the
 * written reply did not apply to this run, and the line is printed as inconclusive. All other
 * differences count.
 */
public final class RealTimeRun {
  private RealTimeRun() {}

  /** Returns the differences that the measured delays do not explain. */
  public static List<Difference> differences(
      Transcript transcript, Subject server, CheckFilter checkFilter) {
    return differences(transcript, server, checkFilter, () -> System.nanoTime() / 1_000_000);
  }

  static List<Difference> differences(
      Transcript transcript, Subject server, CheckFilter checkFilter, LongSupplier clockMillis) {
    Measured measured = new Measured(server, clockMillis);
    List<Difference> differences = transcript.differences(measured, checkFilter);
    if (differences.isEmpty()) {
      return differences;
    }
    BareMachine machine = new BareMachine(new CommandTable(CommandGroups.ALL));
    Set<Integer> inconclusive =
        transcript.differences(new Delayed(machine, measured.delaysMillis), checkFilter).stream()
            .map(Difference::line)
            .collect(Collectors.toSet());
    differences.stream()
        .filter(difference -> inconclusive.contains(difference.line()))
        .forEach(difference -> System.out.println("Inconclusive after a delay: " + difference));
    return differences.stream()
        .filter(difference -> !inconclusive.contains(difference.line()))
        .toList();
  }

  /** Records for each command how much time passed beyond what the transcript requested. */
  private static final class Measured extends ForwardingSubject {
    private final LongSupplier clockMillis;
    private final Queue<Long> delaysMillis = new ArrayDeque<>();
    private long expectedMillis;

    Measured(Subject server, LongSupplier clockMillis) {
      super(server);
      this.clockMillis = clockMillis;
      this.expectedMillis = clockMillis.getAsLong();
    }

    @Override
    public void advance(long millis) {
      super.advance(millis);
      expectedMillis += millis;
    }

    @Override
    public Reply execute(byte[][] argv) {
      Reply reply = super.execute(argv);
      long nowMillis = clockMillis.getAsLong();
      delaysMillis.add(Math.max(0, nowMillis - expectedMillis));
      expectedMillis = nowMillis;
      return reply;
    }
  }

  /**
   * A bare state machine with the measured delays. The server may have run a command at any point
   * of its delay, so the delay passes both before and after the command. The next command's delay
   * includes the wait for this one's keyspace notifications, so it also passes before they are
   * collected.
   */
  private static final class Delayed extends ForwardingSubject {
    private final BareMachine machine;
    private final Queue<Long> delaysMillis;

    Delayed(BareMachine machine, Queue<Long> delaysMillis) {
      super(machine);
      this.machine = machine;
      this.delaysMillis = delaysMillis;
    }

    @Override
    public Reply execute(byte[][] argv) {
      long delayMillis = delaysMillis.remove();
      machine.advance(delayMillis);
      Reply reply = machine.execute(argv);
      machine.advance(delayMillis + (delaysMillis.isEmpty() ? 0 : delaysMillis.element()));
      // Active expiration. Arguments that are not expired keys are ignored.
      List<DatabaseKey> keys = Arrays.stream(argv).map(DatabaseKey::new).toList();
      machine.control(stampMillis -> new LogEntry.Sweep(stampMillis, keys));
      return reply;
    }
  }
}
