package io.flotilla.node.session;

import io.flotilla.node.proposal.ScriptWatch;
import io.flotilla.node.session.CommandBook.BoundCommand;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.atomic.AtomicLong;

/** Shows the commands that scripts call to monitors, and counts them as any others. Any thread. */
public final class ScriptCallViews implements ScriptWatch {
  /**
   * A script may hold the very thread that would send its lines. A monitor is closed where more
   * than this would wait.
   */
  private static final long MAX_WAITING_BYTES = 32 << 20;

  /** What a line that waits takes beside its text. */
  private static final int LINE_BYTES = 100;

  private final Front front;
  private final AtomicLong waitingBytes = new AtomicLong();

  public ScriptCallViews(Front front) {
    this.front = front;
  }

  @Override
  public void called(Command command, byte[][] argv, boolean failed) {
    BoundCommand entry = front.book().entry(command);
    entry.ranWithin(failed);
    if (entry.monitored() && !front.clients().monitors().isEmpty()) {
      show(argv);
    }
  }

  @Override
  public void caught(Reply.Error error) {
    front.counters().error(error.code());
  }

  private void show(byte[][] argv) {
    long bytes = LINE_BYTES + Monitor.quotedBytes(argv);
    Reply line = bytes > MAX_WAITING_BYTES ? null : Monitor.line(front.wallMillis(), "lua", argv);
    for (Session monitor : front.clients().monitors()) {
      if (line == null || waitingBytes.get() + bytes > MAX_WAITING_BYTES) {
        front.clients().stopMonitor(monitor);
        front.counters().outputLimitDisconnections.increment();
        monitor.kill();
      } else {
        waitingBytes.addAndGet(bytes);
        monitor
            .connection()
            .loop()
            .execute(() -> {
              waitingBytes.addAndGet(-bytes);
              monitor.push(line);
            });
      }
    }
  }
}
