package io.flotilla.node.session;

import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.session.CommandBook.BoundCommand;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The requests of a connection that have no reply yet, or whose reply waits for those before it.
 *
 * <pre>
 *   add ─▶ │ GET b · SET a ✓ · GET c · PING ✓ │ ─▶ socket       ✓ answered: GET c is awaited
 *                            ▲ push: behind the last answered one
 * </pre>
 *
 * <p>Places are filled in any order and left from the front, so replies leave in the order of the
 * requests. What nobody asked for passes those who still wait, for it must not be held up by them,
 * but never an answered one: a reply that was read before a key changed must not reach the client
 * behind the word that it has changed.
 */
final class ReplyLine {
  /** What nobody asked for, and the answered request behind which it leaves. */
  private record Push(ClientRequest behind, Reply reply) {}

  private final Front front;
  private final Connection connection;
  private final ClientState client;
  private final ReplyFlow flow;
  private final ArrayDeque<ClientRequest> line = new ArrayDeque<>();

  /** In the order of the line. */
  private final ArrayDeque<Push> pushes = new ArrayDeque<>(1);

  private long pushBytes;

  /** The time of the run of replies that is being written, {@code nanoTime}; 0 outside of one. */
  private long runNanos;

  ReplyLine(Front front, Connection connection, ClientState client, ReplyFlow flow) {
    this.front = front;
    this.connection = connection;
    this.client = client;
    this.flow = flow;
  }

  boolean isEmpty() {
    return line.isEmpty();
  }

  /** Whether every earlier reply has left. */
  @SuppressWarnings("ReferenceEquality") // the very request
  boolean isFirst(ClientRequest request) {
    return line.peekFirst() == request;
  }

  /** The size of the pushes that wait behind a reply. */
  long pushBytes() {
    return pushBytes;
  }

  /** Those whose replies have not left, in order. */
  Iterable<ClientRequest> requests() {
    return line;
  }

  /** Gives a request the last place. */
  void add(ClientRequest request) {
    line.add(request);
  }

  /** A run of replies begins, for which one look at the clock will do; or it ends. */
  void inRun(boolean value) {
    runNanos = value ? front.nanoTime() : 0;
  }

  /** Writes the replies that are next in order. */
  void drain() {
    for (ClientRequest first = line.peekFirst(); first != null; first = line.peekFirst()) {
      Reply reply = first.reply();
      if (reply == null) {
        return;
      }
      line.pollFirst();
      write(first, reply);
      if (!pushes.isEmpty()) {
        writePushesBehind(first);
      }
    }
  }

  private void write(ClientRequest request, Reply reply) {
    if (!request.isSilent()) {
      connection.reply(reply, client.protocol());
    }
    flow.written(request);
    connection.settled(request.cost());
    boolean failed = reply instanceof Reply.Error;
    if (failed) {
      front.counters().error(((Reply.Error) reply).code());
    }
    if (request.hasRun()) {
      BoundCommand entry = request.entry();
      long now = runNanos != 0 ? runNanos : front.nanoTime();
      entry.ran(now - request.sinceNanos(), failed);
      noteTime(request);
    }
  }

  /** Tells SLOWLOG and LATENCY of a request that has run. */
  void noteTime(ClientRequest request) {
    if (request.ranNanos() > 0) {
      boolean fast = request.entry().command().has(Flag.FAST);
      front
          .latency()
          .took(fast ? LatencyEvent.FAST_COMMAND : LatencyEvent.COMMAND, request.ranNanos());
    }
    if (isSlow(request) && !request.entry().command().has(Flag.SKIP_SLOWLOG)) {
      noteSlow(request, Secrets.redacted(request));
    }
  }

  /**
   * A shard times a transaction as a whole: it is told as EXEC, with each command's name and first
   * argument.
   */
  void noteTransaction(ClientRequest exec, List<ClientRequest> commands) {
    if (exec.ranNanos() == 0 || !isSlow(exec)) {
      return;
    }
    Stream<byte[]> words =
        commands.stream()
            .filter(each -> each.entry().isOfShard())
            .flatMap(each -> Arrays.stream(each.arguments()).limit(2));
    noteSlow(exec, Stream.concat(Arrays.stream(exec.arguments()), words).toArray(byte[][]::new));
  }

  private boolean isSlow(ClientRequest request) {
    long limit = front.settings().slowLogMicros();
    return limit >= 0 && request.ranNanos() / 1000 >= limit;
  }

  private void noteSlow(ClientRequest request, byte[][] shown) {
    front
        .slowLog()
        .add(
            front.wallMillis() / 1000,
            request.ranNanos() / 1000,
            shown,
            connection.remote(),
            Ascii.text(client.name()),
            front.settings().slowLogLength());
  }

  /** Sends what no request asked for; see above for its place. */
  void push(Reply reply) {
    for (Iterator<ClientRequest> last = line.descendingIterator(); last.hasNext(); ) {
      ClientRequest request = last.next();
      if (request.isBegun()) {
        pushes.add(new Push(request, reply));
        pushBytes += ReplySize.of(reply);
        return;
      }
    }
    connection.reply(reply, client.protocol());
  }

  @SuppressWarnings("ReferenceEquality") // the very request
  private void writePushesBehind(ClientRequest request) {
    for (Push next = pushes.peekFirst();
        next != null && next.behind() == request;
        next = pushes.peekFirst()) {
      pushes.pollFirst();
      pushBytes -= ReplySize.of(next.reply());
      connection.reply(next.reply(), client.protocol());
    }
  }

  /** The connection is gone. */
  void clear() {
    line.clear();
    pushes.clear();
    pushBytes = 0;
  }
}
