package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.RespConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * A client of the cluster fuzzer, which separates replies from pushes. Each pipeline ends with a
 * marked PING, which works in every state but MULTI, so the number of replies need not be known.
 */
final class FuzzConnection implements AutoCloseable {
  private static final Duration REPLY_TIMEOUT = Duration.ofSeconds(20);
  private static final String MARK = "end-of-pipeline";
  private static final FuzzCommand PING = FuzzCommand.of("PING", MARK);
  private static final Set<String> PUSHES =
      Set.of("message", "pmessage", "smessage", "invalidate", "tracking-redir-broken");

  private final RespConnection connection;
  private final long id;
  private final List<Reply> replies = new ArrayList<>();
  private final List<Reply> pushes = new ArrayList<>();

  FuzzConnection(int port, int protocol) {
    connection = new RespConnection(port, REPLY_TIMEOUT);
    connection.call("HELLO", "" + protocol);
    id = ((Reply.Int) connection.call("CLIENT", "ID")).value();
  }

  long id() {
    return id;
  }

  void send(List<FuzzCommand> commands) {
    commands.forEach(command -> connection.send(command.argv()));
    connection.send(PING.argv());
    connection.flush();
  }

  /** Returns the replies to the pipeline that was sent, and keeps the pushes among them. */
  List<Reply> receive() {
    while (replies.isEmpty() || !isMark(replies.getLast())) {
      readFrame();
    }
    replies.removeLast();
    return take(replies);
  }

  /** Whether a reply has arrived. Does not wait. */
  boolean hasReply() {
    while (replies.isEmpty() && connection.hasMore()) {
      readFrame();
    }
    return !replies.isEmpty();
  }

  private void readFrame() {
    Reply frame = connection.receive();
    List<? extends Reply> elements = ReplyEquivalence.elements(frame);
    boolean push = !elements.isEmpty() && PUSHES.contains(text(elements.getFirst()));
    (push ? pushes : replies).add(frame);
  }

  private static boolean isMark(Reply reply) {
    List<? extends Reply> elements = ReplyEquivalence.elements(reply);
    return text(elements.size() == 2 ? elements.getLast() : reply).equals(MARK);
  }

  /** Receives the pushes that precede the reply to a new PING. */
  void poll() {
    send(List.of());
    pushes.addAll(receive());
  }

  /** Returns the pushes that were received since the last call. */
  List<Reply> takePushes() {
    return take(pushes);
  }

  private static List<Reply> take(List<Reply> frames) {
    List<Reply> taken = List.copyOf(frames);
    frames.clear();
    return taken;
  }

  /** The content of a bulk string, or else "". */
  static String text(Reply reply) {
    return reply instanceof Reply.Bulk bulk ? Ascii.text(bulk.bytes()) : "";
  }

  @Override
  public void close() {
    connection.close();
  }
}
