package io.flotilla.statemachine.transcripts;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Transcript.CheckFilter;
import io.flotilla.statemachine.transcripts.Transcript.Difference;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A stall excuses the replies that depend on time, and no others. */
final class RealTimeRunTest {
  private static final Transcript TRANSCRIPT =
      Transcript.of(
          """
          > SET short v EX 10
          OK
          > TTL short
          10
          > STRLEN other
          0
          """);
  private static final int NEVER = -1;

  @ParameterizedTest
  @CsvSource({"0, false", "1, true"})
  void stallBetweenSetAndTtlIsIgnored(int command, boolean before) {
    assertThat(TRANSCRIPT.differences(new Server(command, before, NEVER), CheckFilter.ALL))
        .hasSize(1);
    assertThat(run(new Server(command, before, NEVER))).isEmpty();
  }

  @Test
  void wrongTtlWithoutStallIsReported() {
    assertThat(run(new Server(NEVER, false, 1))).containsExactly("> TTL short");
  }

  @Test
  void stallDoesNotExcuseTimeIndependentReply() {
    assertThat(run(new Server(1, true, 2))).containsExactly("> STRLEN other");
  }

  private static List<String> run(Server server) {
    return RealTimeRun.differences(TRANSCRIPT, server, CheckFilter.ALL, () -> server.clockMillis)
        .stream()
        .map(Difference::command)
        .toList();
  }

  /** Stalls for two seconds before or after one command, and gives a wrong reply to one. */
  private static final class Server extends ForwardingSubject {
    private final int stallsAt;
    private final boolean stallsBefore;
    private final int wrongAt;
    private int commands;
    private long clockMillis;

    Server(int stallsAt, boolean stallsBefore, int wrongAt) {
      super(new BareMachine(new CommandTable(CommandGroups.ALL)));
      this.stallsAt = stallsAt;
      this.stallsBefore = stallsBefore;
      this.wrongAt = wrongAt;
    }

    @Override
    public Reply execute(byte[][] argv) {
      int command = commands++;
      long stallMillis = command == stallsAt ? 2_000 : 0;
      clockMillis += stallMillis;
      advance(stallsBefore ? stallMillis : 0);
      Reply reply = super.execute(argv);
      advance(stallsBefore ? 0 : stallMillis);
      return command == wrongAt ? Reply.integer(77) : reply;
    }
  }
}
