package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Oracle backed by a second bare state machine instead of a real Redis, so that only an injected
 * bug can cause a difference.
 */
final class StateMachineOracle implements Oracle {
  private static final long START_MILLIS = 1_700_000_000_000L;

  private final BareMachine machine;
  private final Deque<Reply> replies = new ArrayDeque<>();
  private List<byte[][]> queue = List.of();
  private boolean inMulti;
  private int protocol = 3;
  private long nowMillis = START_MILLIS;

  StateMachineOracle(CommandTable table) {
    machine = new BareMachine(table);
    machine.verifyReads(false);
  }

  @Override
  public ServerVersion version() {
    return ServerVersion.TARGET;
  }

  @Override
  public void reset(CaseConfig config) {
    protocol = config.protocol();
    machine.settings(config.limits());
    machine.reset();
    machine.listen(config.comparesEvents());
    replies.clear();
  }

  @Override
  public void send(byte[][] argv) {
    machine.clock(nowMillis);
    switch (Ascii.text(argv[0])) {
      case "MULTI" -> {
        inMulti = true;
        queue = new ArrayList<>();
        replies.add(Reply.OK);
      }
      case "EXEC" -> {
        inMulti = false;
        replies.add(normalize(machine.transaction(queue)));
      }
      default -> {
        if (inMulti) {
          queue.add(argv);
          replies.add(Reply.QUEUED);
        } else {
          replies.add(normalize(machine.execute(argv)));
        }
      }
    }
  }

  private Reply normalize(Reply reply) {
    return protocol == 2 ? Notation.resp2(reply) : Notation.resp3(reply);
  }

  @Override
  public void flush() {}

  @Override
  public Reply receive() {
    return replies.removeFirst();
  }

  @Override
  public List<String> events() {
    return machine.events();
  }

  @Override
  public boolean cachesCardinality() {
    return false;
  }

  @Override
  public long nowMillis() {
    return nowMillis;
  }

  @Override
  public void advanceTime(long millis) {
    nowMillis += millis;
  }

  @Override
  public boolean isAlive() {
    return true;
  }

  @Override
  public void close() {}
}
