package io.flotilla.node.pubsub;

import static io.flotilla.statemachine.command.Flag.FAST;
import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.NOSCRIPT;
import static io.flotilla.statemachine.command.Flag.PUBSUB;
import static io.flotilla.statemachine.command.Flag.STALE;

import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.MatchBudget;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** Publish and subscribe: its commands, and what binds them to the {@link Exchange}. */
public final class PubSubCommands implements NodeFeature {
  private static final List<Row> ROWS =
      List.of(
          listening("SUBSCRIBE channel [channel ...]")
              .since("2.0.0")
              .summary("Listens for messages published to channels.")
              .complexity("O(N) where N is the number of channels to subscribe to."),
          listening("UNSUBSCRIBE [channel [channel ...]]")
              .since("2.0.0")
              .summary("Stops listening to channels, or to all.")
              .complexity("O(N) where N is the number of channels to unsubscribe."),
          listening("PSUBSCRIBE pattern [pattern ...]")
              .since("2.0.0")
              .summary("Listens for messages published to channels that match patterns.")
              .complexity("O(N) where N is the number of patterns to subscribe to."),
          listening("PUNSUBSCRIBE [pattern [pattern ...]]")
              .since("2.0.0")
              .summary("Stops listening to patterns, or to all.")
              .complexity("O(N) where N is the number of patterns to unsubscribe."),
          listening("SSUBSCRIBE shardchannel [shardchannel ...]")
              .keys(KeySpec.range(1, -1, 1, KeyFlag.NOT_KEY))
              .since("7.0.0")
              .summary("Listens for messages published to shard channels.")
              .complexity("O(N) where N is the number of shard channels to subscribe to."),
          listening("SUNSUBSCRIBE [shardchannel [shardchannel ...]]")
              .keys(KeySpec.range(1, -1, 1, KeyFlag.NOT_KEY))
              .since("7.0.0")
              .summary("Stops listening to shard channels, or to all.")
              .complexity("O(N) where N is the number of shard channels to unsubscribe."),
          Row.node("PUBLISH channel message")
              .since("2.0.0")
              .summary("Posts a message to a channel.")
              .complexity(
                  "O(N+M) where N is the number of clients subscribed to the channel and M is the number of subscribed patterns.")
              .flags(PUBSUB, LOADING, STALE, FAST),
          Row.node("SPUBLISH shardchannel message")
              .keys(KeySpec.at(1, KeyFlag.NOT_KEY))
              .since("7.0.0")
              .summary("Posts a message to a shard channel.")
              .complexity("O(N) where N is the number of clients subscribed to the shard channel.")
              .flags(PUBSUB, LOADING, STALE, FAST),
          asking("PUBSUB CHANNELS [pattern]")
              .summary("Returns the channels that have subscribers on this node.")
              .complexity("O(N) where N is the number of channels with subscribers."),
          asking("PUBSUB NUMSUB [channel [channel ...]]")
              .summary("Returns how many clients of this node listen to channels.")
              .complexity("O(N) for the N channels that are asked for."),
          asking("PUBSUB NUMPAT")
              .summary("Returns how many patterns have subscribers on this node.")
              .complexity("O(1)"),
          asking("PUBSUB SHARDCHANNELS [pattern]")
              .since("7.0.0")
              .summary("Returns the shard channels that have subscribers on this node.")
              .complexity("O(N) where N is the number of shard channels with subscribers."),
          asking("PUBSUB SHARDNUMSUB [shardchannel [shardchannel ...]]")
              .since("7.0.0")
              .summary("Returns how many clients of this node listen to shard channels.")
              .complexity("O(N) for the N shard channels that are asked for."),
          Row.node("PUBSUB HELP")
              .since("6.2.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private static final List<Row> CONTAINER =
      List.of(
          Row.container("PUBSUB")
              .since("2.8.0")
              .summary("A container for Pub/Sub commands.")
              .complexity("Depends on subcommand."));

  /** The commands, for the table. */
  public static final List<Family> FAMILIES =
      List.of(Family.of("pubsub", List.of(ROWS, CONTAINER)));

  private final Exchange exchange;
  private final OtherNodes others;

  /** The feature, over this node's exchange and the way to the others. */
  public PubSubCommands(Exchange exchange, OtherNodes others) {
    this.exchange = exchange;
    this.others = others;
  }

  private static Row listening(String reference) {
    return Row.node(reference).flags(PUBSUB, NOSCRIPT, LOADING, STALE);
  }

  private static Row asking(String reference) {
    return Row.node(reference).since("2.8.0").flags(PUBSUB, LOADING, STALE);
  }

  @Override
  public void bind(Bindings bindings) {
    bindings
        .run("subscribe", new Subscribing(exchange, Topic.CHANNEL))
        .run("psubscribe", new Subscribing(exchange, Topic.PATTERN))
        .run("ssubscribe", new Subscribing(exchange, Topic.SHARD_CHANNEL))
        .run("unsubscribe", new Unsubscribing(exchange, Topic.CHANNEL))
        .run("punsubscribe", new Unsubscribing(exchange, Topic.PATTERN))
        .run("sunsubscribe", new Unsubscribing(exchange, Topic.SHARD_CHANNEL))
        .inTurn("publish", (NodeCommand.Slow) this::publish)
        .run("spublish", new ShardPublishing(exchange))
        .inTurn("pubsub|channels", prompt((session, argv) -> names(Topic.CHANNEL, argv)))
        .inTurn("pubsub|shardchannels", prompt((session, argv) -> names(Topic.SHARD_CHANNEL, argv)))
        .inTurn("pubsub|numsub", prompt((session, argv) -> counts(Topic.CHANNEL, argv)))
        .inTurn("pubsub|shardnumsub", prompt((session, argv) -> counts(Topic.SHARD_CHANNEL, argv)))
        .inTurn(
            "pubsub|numpat",
            prompt((session, argv) -> Reply.integer(exchange.count(Topic.PATTERN))))
        .gauge("pubsub_channels", () -> exchange.count(Topic.CHANNEL))
        .gauge("pubsub_patterns", () -> exchange.count(Topic.PATTERN))
        .gauge("pubsubshard_channels", () -> exchange.count(Topic.SHARD_CHANNEL))
        .gate(new SubscribedMode());
  }

  private static NodeCommand.Prompt prompt(NodeCommand.Prompt command) {
    return command;
  }

  /**
   * The reply waits while this node's loops, or other nodes, do not keep up: so does the
   * connection's next message.
   */
  private void publish(Session session, byte[][] argv, NodeCommand.Later later) {
    others.publish(argv[1], argv[2]);
    Reply heard = Reply.integer(exchange.passOn(argv[1], argv[2]));
    exchange.whenRelieved(
        () -> others.whenRelieved(() -> ShardPublishing.answer(session, later, heard)));
  }

  private Reply names(Topic topic, byte[][] argv) {
    return MatchBudget.answer(budget -> names(topic, argv, budget));
  }

  private Reply names(Topic topic, byte[][] argv, MatchBudget budget) {
    if (argv.length > 3) {
      return Reply.error(
          "ERR unknown subcommand or wrong number of arguments for '"
              + Ascii.text(argv[1])
              + "'. Try PUBSUB HELP.");
    }
    Glob wanted = new Glob(argv.length == 3 ? argv[2] : Ascii.bytes("*"));
    List<Reply> names = new ArrayList<>();
    for (byte[] name : exchange.names(topic)) {
      if (argv.length == 2 || budget.matches(wanted, name)) {
        names.add(Reply.bulk(name));
      }
    }
    return Reply.array(names);
  }

  private Reply counts(Topic topic, byte[][] argv) {
    List<Reply> counts = new ArrayList<>();
    for (int i = 2; i < argv.length; i++) {
      counts.add(Reply.bulk(argv[i]));
      counts.add(Reply.integer(exchange.subscribers(topic, Ascii.text(argv[i]))));
    }
    return Reply.array(counts);
  }
}
