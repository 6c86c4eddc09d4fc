package io.flotilla.node.session;

import io.flotilla.node.heap.ShrinkingQueue;
import io.flotilla.node.metrics.LatencyEvent;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.session.stats.SlowLog;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Queue of a connection's requests that have no reply yet, or whose reply waits for earlier ones.
 *
 * <pre>
 *   add ─▶ │ GET b · SET a ✓ · GET c · PING ✓ │ ─▶ socket       ✓ has its reply; GET c is pending
 *                            ▲ push: after the last request that has its reply
 * </pre>
 *
 * <p>Requests complete in any order and are removed from the head, so replies are written in
 * request order. A push overtakes pending requests, which must not delay it, but never a completed
 * one: a value that was read before a key changed must not reach the client after the invalidation.
 */
final class ReplyQueue {
  /** Bounds the search for a push's position. */
  private static final int MAX_OVERTAKEN = 256;

  /** A push, and the completed request after which it is written. */
  private record Push(ClientRequest behind, Reply reply) {}

  private final SessionContext context;
  private final Connection connection;
  private final ClientState client;
  private final ReplyFlowControl flow;
  private final ShrinkingQueue<ClientRequest> queue = new ShrinkingQueue<>();

  /** In queue order. */
  private final ArrayDeque<Push> pushes = new ArrayDeque<>(1);

  private long pushBytes;

  /** The number of delays that {@link WithheldReplies} has begun and not ended. */
  private int delays;

  /** The {@code nanoTime} of the run of replies being written; 0 outside a run. */
  private long runNanos;

  ReplyQueue(
      SessionContext context, Connection connection, ClientState client, ReplyFlowControl flow) {
    this.context = context;
    this.connection = connection;
    this.client = client;
    this.flow = flow;
  }

  boolean isEmpty() {
    return queue.isEmpty();
  }

  /** Whether the next reply is that of an EXEC. */
  boolean awaitsExec() {
    ClientRequest first = queue.peek();
    return first != null && first.hasRun() && first.entry().isExec();
  }

  /** Whether every earlier reply has been written. */
  @SuppressWarnings("ReferenceEquality") // identity is intended
  boolean isFirst(ClientRequest request) {
    return queue.peek() == request;
  }

  /** The size of the pushes that wait behind a reply. */
  long pushBytes() {
    return pushBytes;
  }

  /** The requests whose replies have not been written, in order. */
  Iterable<ClientRequest> requests() {
    return queue;
  }

  Iterator<ClientRequest> newestFirst() {
    return queue.descendingIterator();
  }

  void withhold(int moreDelays) {
    delays += moreDelays;
    if (moreDelays > 0 && !queue.isEmpty()) {
      queue.element().replyStarted();
    }
  }

  boolean isWithheld() {
    return delays > 0;
  }

  /** Appends a request. */
  void add(ClientRequest request) {
    queue.add(request);
  }

  /** Starts or ends a run of replies that share one clock read. */
  void inRun(boolean value) {
    runNanos = value ? context.nanoTime() : 0;
  }

  /** Writes the replies that are next in order. */
  void drain() {
    for (ClientRequest first = queue.peek(); first != null; first = queue.peek()) {
      Reply reply = first.reply();
      if (reply == null || isWithheld()) {
        return;
      }
      queue.remove();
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
    if (request.hasRun()) {
      recordSizes(request, reply);
    }
    flow.written(request);
    request.releaseHeap();
    connection.releaseRequest(request.cost());
    boolean failed = reply instanceof Reply.Error;
    if (failed) {
      context.counters().error((Reply.Error) reply);
    }
    if (request.hasRun()) {
      BoundCommand entry = request.entry();
      long now = runNanos != 0 ? runNanos : context.nanoTime();
      entry.recordCall(now - request.sinceNanos(), failed);
      recordTime(request);
    }
  }

  /** Reports a large request or reply to COMMANDLOG. Flow control has measured large replies. */
  private void recordSizes(ClientRequest request, Reply reply) {
    SessionSettings settings = context.settings();
    if (settings.largeRequestLog().logs(request.cost())) {
      recordSize(context.largeRequestLog(), settings.largeRequestLog(), request, request.cost());
    }
    long replyBytes = request.replyBytes() > 0 ? request.replyBytes() : ReplySize.of(reply);
    if (settings.largeReplyLog().logs(replyBytes)) {
      recordSize(context.largeReplyLog(), settings.largeReplyLog(), request, replyBytes);
    }
  }

  private void recordSize(SlowLog log, SizeLogSettings limits, ClientRequest request, long bytes) {
    addEntry(
        log, bytes, request.entry().command().redacted(request.arguments()), limits.maxLength());
  }

  /** Reports an executed request to SLOWLOG and LATENCY. */
  void recordTime(ClientRequest request) {
    if (request.isTimeRecorded()) {
      return;
    }
    if (request.executionNanos() > 0) {
      boolean fast = request.entry().command().has(CommandFlag.FAST);
      context
          .latency()
          .record(
              fast ? LatencyEvent.FAST_COMMAND : LatencyEvent.COMMAND, request.executionNanos());
    }
    if (isSlow(request) && !request.entry().command().has(CommandFlag.SKIP_SLOWLOG)) {
      recordSlow(request, request.entry().command().redacted(request.arguments()));
    }
  }

  /**
   * Logs a transaction that was timed as a whole, as EXEC followed by each command's name and first
   * argument.
   */
  void recordTransaction(ClientRequest exec, List<ClientRequest> commands) {
    if (exec.executionNanos() == 0 || !isSlow(exec)) {
      return;
    }
    Stream<byte[]> args =
        commands.stream()
            .filter(each -> each.entry().isShardCommand())
            .flatMap(each -> Arrays.stream(each.arguments()).limit(2));
    recordSlow(exec, Stream.concat(Arrays.stream(exec.arguments()), args).toArray(byte[][]::new));
  }

  private boolean isSlow(ClientRequest request) {
    long limit = context.settings().slowLogMicros();
    return limit >= 0 && request.executionNanos() / 1000 >= limit;
  }

  private void recordSlow(ClientRequest request, byte[][] shown) {
    long micros = request.executionNanos() / 1000;
    context.counters().slow(micros);
    request.entry().recordSlowCall();
    addEntry(context.slowLog(), micros, shown, context.settings().slowLogLength());
  }

  private void addEntry(SlowLog log, long amount, byte[][] shown, int maxLength) {
    String name = Ascii.text(client.name());
    log.add(
        context.wallMicros(),
        amount,
        shown,
        context.settings().slowLogEntry(),
        connection.remote(),
        name,
        maxLength);
  }

  /**
   * Sends a push, ordered as the class comment describes.
   *
   * @param keys if not null, it may also overtake queued replies that do not depend on these keys.
   *     An empty list stands for all keys; as in Redis, that push precedes the reply to a flush.
   */
  @SuppressWarnings("ReferenceEquality") // identity is intended
  void push(Reply reply, @Nullable List<byte[]> keys) {
    ClientRequest earliest = pushes.isEmpty() ? queue.peek() : pushes.getLast().behind();
    int overtaken = 0;
    boolean allKeys = keys != null && keys.isEmpty();
    for (Iterator<ClientRequest> last = queue.descendingIterator(); last.hasNext(); ) {
      ClientRequest request = last.next();
      if (allKeys && isFlush(request) && (pushes.isEmpty() || request != earliest)) {
        continue;
      }
      if (request.hasStartedReply()
          && (keys == null
              || allKeys
              || request == earliest
              || overtaken++ == MAX_OVERTAKEN
              || request.mayUse(keys))) {
        pushes.add(new Push(request, reply));
        pushBytes += ReplySize.of(reply);
        return;
      }
    }
    connection.reply(reply, client.protocol());
  }

  private static boolean isFlush(ClientRequest request) {
    return request.hasRun() && request.entry().command().fullName().startsWith("flush");
  }

  @SuppressWarnings("ReferenceEquality") // identity is intended
  private void writePushesBehind(ClientRequest request) {
    for (Push next = pushes.peekFirst();
        next != null && next.behind() == request;
        next = pushes.peekFirst()) {
      pushes.pollFirst();
      pushBytes -= ReplySize.of(next.reply());
      connection.reply(next.reply(), client.protocol());
    }
  }

  /** Called when the connection has closed. Returns the requests that it held. */
  List<ClientRequest> clear() {
    List<ClientRequest> requests = List.copyOf(queue);
    queue.clear();
    pushes.clear();
    pushBytes = 0;
    return requests;
  }
}
