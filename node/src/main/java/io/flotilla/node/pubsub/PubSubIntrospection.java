package io.flotilla.node.pubsub;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.GlobMatchBudget;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/**
 * The PUBSUB subcommands. They cover this node's subscribers at the cluster port, and those of all
 * nodes at the plain port.
 */
final class PubSubIntrospection {
  private static final byte[] NO_NAME = {};

  private final PubSubBroker broker;
  private final PeerQueries queries;

  PubSubIntrospection(PubSubBroker broker, PeerQueries queries) {
    this.broker = broker;
    this.queries = queries;
  }

  void bind(Bindings bindings) {
    queries.serveNow(Query.PUBSUB_PATTERNS, request -> broker.names(Topic.PATTERN));
    bindings
        .inOrder("pubsub|channels", listing(Query.PUBSUB_CHANNELS, Topic.CHANNEL))
        .inOrder("pubsub|shardchannels", listing(Query.PUBSUB_SHARD_CHANNELS, Topic.SHARD_CHANNEL))
        .inOrder("pubsub|numsub", counting(Query.PUBSUB_NUMSUB, Topic.CHANNEL))
        .inOrder("pubsub|shardnumsub", counting(Query.PUBSUB_SHARD_NUMSUB, Topic.SHARD_CHANNEL))
        .inOrder("pubsub|numpat", (NodeCommand.Async) this::countPatterns);
  }

  private NodeCommand listing(Query query, Topic topic) {
    queries.serveNow(query, request -> names(topic, request.argv()));
    return queries.command(
        query, (argv, answers) -> Reply.array(distinct(answers).map(Reply::bulk).toList()));
  }

  private List<byte[]> names(Topic topic, byte[][] argv) {
    if (argv.length > 3) {
      throw new CommandException(
          "ERR unknown subcommand or wrong number of arguments for '"
              + Ascii.text(argv[1])
              + "'. Try PUBSUB HELP.");
    }
    if (argv.length == 2) {
      return broker.names(topic);
    }
    Glob pattern = new Glob(argv[2]);
    GlobMatchBudget budget = new GlobMatchBudget(NO_NAME);
    return broker.names(topic).stream().filter(name -> budget.matches(pattern, name)).toList();
  }

  private static Stream<byte[]> distinct(List<List<byte[]>> answers) {
    return answers.size() == 1
        ? answers.getFirst().stream()
        : answers.stream()
            .flatMap(List::stream)
            .map(ByteBuffer::wrap)
            .distinct()
            .map(ByteBuffer::array);
  }

  private NodeCommand counting(Query query, Topic topic) {
    queries.serveNow(
        query,
        request ->
            Arrays.stream(request.argv())
                .skip(2)
                .map(name -> PeerQueries.element(broker.subscribers(topic, Ascii.text(name))))
                .toList());
    return queries.command(query, PubSubIntrospection::counts);
  }

  private static Reply counts(byte[][] argv, List<List<byte[]>> answers) {
    List<Reply> counts = new ArrayList<>();
    for (int i = 2; i < argv.length; i++) {
      counts.add(Reply.bulk(argv[i]));
      counts.add(Reply.integer(PeerQueries.sum(answers, i - 2)));
    }
    return Reply.array(counts);
  }

  /** A pattern counts once, however many nodes have subscribers of it. */
  private void countPatterns(Session session, byte[][] argv, ReplyCallback later) {
    if (session.isPlain()) {
      queries.askAll(
          session,
          Query.PUBSUB_PATTERNS,
          argv,
          answers -> Reply.integer(distinct(answers).count()),
          later);
    } else {
      later.complete(Reply.integer(broker.count(Topic.PATTERN)));
    }
  }
}
