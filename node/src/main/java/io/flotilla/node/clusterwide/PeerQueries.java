package io.flotilla.node.clusterwide;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.peer.PeerCalls;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a plain client's command on this node and on others, and merges their answers into one
 * reply, so that the nodes look like one server. A command at the cluster port runs only on its own
 * node.
 *
 * <pre>
 *   request  := elements                           the command's arguments
 *   response := 0x00 elements | 0x01 error:block   the node's answer, or the client's error
 *   elements := count:varint block*
 * </pre>
 *
 * <p>A node that is down or does not answer in time is left out; see {@link #askAllNamingSilent}.
 * An error on any node becomes the reply. A connection runs one query at a time and reads no
 * further request meanwhile.
 *
 * <p>Thread-safe.
 */
public final class PeerQueries {
  private static final int ANSWER = 0;
  private static final int ERROR = 1;

  /** Limit on a request's arguments, which every node receives. */
  private static final int MAX_REQUEST_BYTES = 1 << 20;

  /** An answer and its headers must fit in one frame. */
  private static final int MAX_ANSWER_BYTES = PeerMesh.FRAME_BYTES_MAX - 1024;

  /** The longest varint of a length. */
  private static final int LENGTH_BYTES = 5;

  private static final Reply REQUEST_TOO_LARGE =
      Reply.error("ERR the arguments may total at most " + MAX_REQUEST_BYTES + " bytes");
  private static final String ANSWER_TOO_LARGE =
      "ERR the reply of another node is larger than 4 MiB; narrow the request";

  /** The kinds of query. Each number is a wire value and is never reused. */
  public enum Query {
    CLIENT_LIST(1),
    CLIENT_KILL(2),
    CLIENT_UNBLOCK(3),
    PUBSUB_CHANNELS(4),
    PUBSUB_SHARD_CHANNELS(5),
    PUBSUB_PATTERNS(6),
    PUBSUB_NUMSUB(7),
    PUBSUB_SHARD_NUMSUB(8),
    DATASET_STATS(9),
    SAVE(50),
    REWRITE(51),
    RESET_STATS(10),
    ACTIVE_EXPIRE(11),
    SHARED_VALUES(12),
    CLIENT_PAUSE(13),
    SETTINGS_APPLIED(14),
    MONITOR_START(15),
    MONITOR_LINES(16),
    COMMAND_LOG_GET(17),
    COMMAND_LOG_RESET(18),
    LATENCY_EVENTS(19),
    LATENCY_RESET(20),
    LATENCY_HISTOGRAM(21),
    ACL_LOG(22),
    ACL_LOG_RESET(23),
    PLAIN_CLIENT_PAUSE(24);

    private final int number;

    Query(int number) {
      this.number = number;
    }

    private PeerCalls.Subject subject() {
      return new PeerCalls.Subject(number, name());
    }
  }

  /**
   * A query as one node receives it.
   *
   * @param caller the client; null on other nodes than its own
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Request(SessionContext context, @Nullable Session caller, byte[][] argv) {
    /** Whether a CLIENT subcommand applies to this client. Plain clients see only each other. */
    public boolean covers(Session client) {
      return client.isPlain() || (caller != null && !caller.isPlain());
    }
  }

  /** Computes one node's answer. Runs on an event loop, the caller's if it is on this node. */
  public interface Handler {
    /**
     * Returns the answer, which may complete later.
     *
     * @throws CommandException with the client's error
     */
    CompletionStage<List<byte[]>> answer(Request request);
  }

  private final Duration timeout;
  private final Map<Query, Handler> handlers = new ConcurrentHashMap<>();
  private volatile @Nullable PeerCalls calls;

  /** Creates queries that cover only this node until {@link #connect} is called. */
  public PeerQueries(Duration timeout) {
    this.timeout = timeout;
  }

  /** How long a query waits for another node. */
  public Duration timeout() {
    return timeout;
  }

  /** Sets the handler of a query. Call before {@link #connect}. */
  public void serve(Query query, Handler handler) {
    handlers.put(query, handler);
  }

  /** Like {@link #serve}, for an answer that is known immediately. */
  public void serveNow(Query query, Function<Request, List<byte[]>> handler) {
    serve(query, request -> CompletableFuture.completedFuture(handler.apply(request)));
  }

  /**
   * Starts exchanging queries with the other nodes.
   *
   * @param incoming receives their queries
   * @param outgoing sends this node's queries
   */
  public void connect(SessionContext context, PeerCalls incoming, PeerCalls outgoing) {
    handlers.forEach((query, handler) ->
        incoming.register(query.subject(), (from, body) -> answer(handler, context, body)));
    calls = outgoing;
  }

  private static CompletionStage<byte[]> answer(
      Handler handler, SessionContext context, ByteBuffer body) {
    try {
      return handler
          .answer(new Request(context, null, decode(new ByteSource(body)).toArray(byte[][]::new)))
          .thenApply(answer ->
              encodedBytes(answer) > MAX_ANSWER_BYTES
                  ? errorResponse(ANSWER_TOO_LARGE)
                  : encode(new ByteSink(64).u8(ANSWER), answer));
    } catch (CommandException e) {
      return CompletableFuture.completedFuture(errorResponse(e.reply().text()));
    }
  }

  /** Returns a command that runs a query on all nodes and merges its arguments and the answers. */
  public NodeCommand.Async command(
      Query query, BiFunction<byte[][], List<List<byte[]>>, Reply> merge) {
    return (session, argv, callback) ->
        askAll(session, query, argv, answers -> merge.apply(argv, answers), callback);
  }

  /** Runs a query on all nodes. See {@link #ask}. */
  public void askAll(
      Session session,
      Query query,
      byte[][] argv,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {
    ask(session, query, argv, node -> true, merge, callback);
  }

  /**
   * Runs a query on this node and, for a plain client, on the selected other nodes. Call on the
   * session's loop.
   *
   * @param merge builds the reply from the nodes' answers, of which this node's is the first; runs
   *     on the session's loop
   */
  public void ask(
      Session session,
      Query query,
      byte[][] argv,
      Predicate<NodeId> others,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {
    ask(session, query, argv, others, name -> {}, merge, callback);
  }

  /**
   * Like {@link #askAll}, for a command that is incomplete without a node.
   *
   * @param merge also receives the names of the nodes that did not answer
   */
  public void askAllNamingSilent(
      Session session,
      Query query,
      byte[][] argv,
      BiFunction<List<List<byte[]>>, Set<String>, Reply> merge,
      ReplyCallback callback) {
    Set<String> silent = ConcurrentHashMap.newKeySet();
    ask(
        session,
        query,
        argv,
        node -> true,
        silent::add,
        answers -> merge.apply(answers, silent),
        callback);
  }

  private void ask(
      Session session,
      Query query,
      byte[][] argv,
      Predicate<NodeId> others,
      Consumer<String> silent,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {
    if (!session.isPlain()) {
      askHere(session, query, argv, merge, callback);
    } else if (encodedBytes(Arrays.asList(argv)) > MAX_REQUEST_BYTES) {
      callback.complete(REQUEST_TOO_LARGE);
    } else {
      session
          .feature(QueryQueue.class, QueryQueue::new)
          .add(() -> gather(session, query, argv, others, silent, callback), merge, callback);
    }
  }

  /**
   * Runs a plain client's query on all nodes.
   *
   * @param argv evaluated when the query starts, so that a queued one holds no memory
   */
  void runEverywhere(
      Session session,
      Query query,
      Supplier<byte[][]> argv,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {
    session
        .feature(QueryQueue.class, QueryQueue::new)
        .add(
            () -> gather(session, query, argv.get(), node -> true, name -> {}, callback),
            merge,
            callback);
  }

  private void askHere(
      Session session,
      Query query,
      byte[][] argv,
      Function<List<List<byte[]>>, Reply> merge,
      ReplyCallback callback) {
    long startNanos = session.context().nanoTime();
    CompletableFuture<List<byte[]>> answer;
    try {
      answer = answerHere(session, query, argv);
    } catch (CommandException e) {
      callback.complete(e.reply());
      return;
    }
    callback.addExecutionTime(session.context().nanoTime() - startNanos);
    if (answer.isDone()) {
      callback.complete(merge.apply(List.of(answer.join())));
    } else {
      var unused =
          answer.thenAcceptAsync(
              elements -> callback.complete(merge.apply(List.of(elements))),
              session.connection().loop()::execute);
    }
  }

  private CompletableFuture<List<byte[]>> answerHere(Session session, Query query, byte[][] argv) {
    return requireNonNull(handlers.get(query))
        .answer(new Request(session.context(), session, argv))
        .toCompletableFuture();
  }

  /** Runs the local handler first, so that invalid arguments reach no other node. */
  private CompletableFuture<List<List<byte[]>>> gather(
      Session session,
      Query query,
      byte[][] argv,
      Predicate<NodeId> others,
      Consumer<String> silent,
      ReplyCallback callback) {
    List<CompletableFuture<Optional<List<byte[]>>>> answers = new ArrayList<>();
    try {
      CompletableFuture<List<byte[]>> own = answerHere(session, query, argv);
      answers.add(own.thenApply(Optional::of));
      long answerBytes = 0;
      if (own.state() == Future.State.SUCCESS) {
        answerBytes = encodedBytes(own.resultNow()) * (1 + otherNodes(session.context()).size());
        callback.holdsReplyBytes(answerBytes);
      }
      session
          .feature(QueryQueue.class, QueryQueue::new)
          .holds(2 * encodedBytes(Arrays.asList(argv)) + answerBytes);
    } catch (CommandException e) {
      return CompletableFuture.failedFuture(e);
    }
    PeerCalls connected = calls;
    if (connected != null) {
      RouteTable routes = session.context().router().table();
      byte[] body = encode(new ByteSink(64), Arrays.asList(argv));
      for (ClusterView.Node node : routes.view().nodes().values()) {
        if (!node.id().equals(routes.self()) && others.test(node.id())) {
          answers.add(
              connected
                  .call(node.id(), query.subject(), body.length, out -> out.put(body), timeout)
                  .handle((response, unreachable) -> {
                    if (response == null) {
                      silent.accept(node.name());
                    }
                    return answerOf(response);
                  }));
        }
      }
    }
    return CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new))
        .thenApply(all -> answers.stream().flatMap(each -> each.join().stream()).toList());
  }

  /** Runs a query on one other node, without a client. Fails if the node does not answer. */
  CompletableFuture<List<byte[]>> send(NodeId node, Query query, List<byte[]> elements) {
    PeerCalls connected = calls;
    if (connected == null) {
      return CompletableFuture.failedFuture(new IOException("the node has no peers yet"));
    }
    byte[] body = encode(new ByteSink(64), elements);
    return connected
        .call(node, query.subject(), body.length, out -> out.put(body), timeout)
        .thenApply(response -> answerOf(response).orElseThrow());
  }

  static List<NodeId> otherNodes(SessionContext context) {
    RouteTable routes = context.router().table();
    return routes.view().nodes().keySet().stream()
        .filter(node -> !node.equals(routes.self()))
        .toList();
  }

  private static Optional<List<byte[]>> answerOf(byte @Nullable [] response) {
    if (response == null) {
      return Optional.empty();
    }
    ByteSource source = new ByteSource(response);
    if (source.u8() == ERROR) {
      throw new CommandException(Ascii.text(source.block()));
    }
    return Optional.of(decode(source));
  }

  // ------------------------------------------------------------------ encoding

  /** Encodes a number as an element of an answer. */
  public static byte[] element(long number) {
    return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
  }

  /** Decodes what {@link #element} has encoded. */
  public static long number(byte[] element) {
    return ByteBuffer.wrap(element).getLong();
  }

  /** Adds up one element of all answers, which {@link #element} has encoded. */
  public static long sum(List<List<byte[]>> answers, int index) {
    return answers.stream().mapToLong(each -> number(each.get(index))).sum();
  }

  static long encodedBytes(List<byte[]> elements) {
    return elements.stream().mapToLong(each -> LENGTH_BYTES + each.length).sum();
  }

  private static byte[] encode(ByteSink sink, List<byte[]> elements) {
    sink.varint(elements.size());
    elements.forEach(sink::block);
    return sink.toByteArray();
  }

  private static byte[] errorResponse(String error) {
    return new ByteSink(64).u8(ERROR).block(Ascii.bytes(error)).toByteArray();
  }

  private static List<byte[]> decode(ByteSource source) {
    byte[][] elements = new byte[source.count(1)][];
    Arrays.setAll(elements, i -> source.block());
    source.end();
    return Arrays.asList(elements);
  }
}
