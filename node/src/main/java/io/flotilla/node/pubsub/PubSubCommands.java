package io.flotilla.node.pubsub;

import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.PUBSUB;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.session.CommandFeature;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import java.util.List;

/** The Pub/Sub command specs and their bindings to the {@link PubSubBroker}. */
public final class PubSubCommands implements CommandFeature {
  private static final List<CommandSpec> SPECS =
      List.of(
          subscriptionSpec("SUBSCRIBE channel [channel ...]")
              .traits(CommandTrait.SUBSCRIBES_TO_CHANNELS, CommandTrait.NEEDS_OPEN_CONNECTION)
              .since("2.0.0")
              .summary("Listens for messages published to channels.")
              .complexity("O(N) where N is the number of channels to subscribe to."),
          subscriptionSpec("UNSUBSCRIBE [channel [channel ...]]")
              .since("2.0.0")
              .summary("Unsubscribes from the given channels, or from all.")
              .complexity("O(N) where N is the number of channels to unsubscribe."),
          subscriptionSpec("PSUBSCRIBE pattern [pattern ...]")
              .traits(CommandTrait.SUBSCRIBES_TO_PATTERNS, CommandTrait.NEEDS_OPEN_CONNECTION)
              .since("2.0.0")
              .summary("Listens for messages published to channels that match patterns.")
              .complexity("O(N) where N is the number of patterns to subscribe to."),
          subscriptionSpec("PUNSUBSCRIBE [pattern [pattern ...]]")
              .since("2.0.0")
              .summary("Unsubscribes from the given patterns, or from all.")
              .complexity("O(N) where N is the number of patterns to unsubscribe."),
          subscriptionSpec("SSUBSCRIBE shardchannel [shardchannel ...]")
              .traits(CommandTrait.SUBSCRIBES_TO_CHANNELS, CommandTrait.NEEDS_OPEN_CONNECTION)
              .keys(KeySpec.range(1, -1, 1, KeyFlag.NOT_KEY))
              .since("7.0.0")
              .summary("Listens for messages published to shard channels.")
              .complexity("O(N) where N is the number of shard channels to subscribe to."),
          subscriptionSpec("SUNSUBSCRIBE [shardchannel [shardchannel ...]]")
              .keys(KeySpec.range(1, -1, 1, KeyFlag.NOT_KEY))
              .since("7.0.0")
              .summary("Unsubscribes from the given shard channels, or from all.")
              .complexity("O(N) where N is the number of shard channels to unsubscribe."),
          CommandSpec.node("PUBLISH channel message")
              .traits(CommandTrait.PUBLISHES)
              .since("2.0.0")
              .summary("Posts a message to a channel.")
              .complexity(
                  "O(N+M) where N is the number of clients subscribed to the channel and M is the number of subscribed patterns.")
              .flags(PUBSUB, LOADING, STALE, FAST),
          CommandSpec.node("SPUBLISH shardchannel message")
              .traits(CommandTrait.PUBLISHES)
              .keys(KeySpec.at(1, KeyFlag.NOT_KEY))
              .since("7.0.0")
              .summary("Posts a message to a shard channel.")
              .complexity("O(N) where N is the number of clients subscribed to the shard channel.")
              .flags(PUBSUB, LOADING, STALE, FAST),
          introspectionSpec("PUBSUB CHANNELS [pattern]")
              .summary("Returns the channels that have subscribers.")
              .complexity("O(N) where N is the number of channels with subscribers."),
          introspectionSpec("PUBSUB NUMSUB [channel [channel ...]]")
              .summary("Returns the number of subscribers of the given channels.")
              .complexity("O(N) where N is the number of requested channels."),
          introspectionSpec("PUBSUB NUMPAT")
              .summary("Returns the number of patterns that have subscribers.")
              .complexity("O(1)"),
          introspectionSpec("PUBSUB SHARDCHANNELS [pattern]")
              .since("7.0.0")
              .summary("Returns the shard channels that have subscribers.")
              .complexity("O(N) where N is the number of shard channels with subscribers."),
          introspectionSpec("PUBSUB SHARDNUMSUB [shardchannel [shardchannel ...]]")
              .since("7.0.0")
              .summary("Returns the number of subscribers of the given shard channels.")
              .complexity("O(N) where N is the number of requested shard channels."),
          CommandSpec.node("PUBSUB HELP")
              .since("6.2.0")
              .summary("Returns helpful text about the different subcommands.")
              .complexity("O(1)")
              .flags(LOADING, STALE));

  private static final List<CommandSpec> CONTAINER =
      List.of(
          CommandSpec.container("PUBSUB")
              .since("2.8.0")
              .summary("A container for Pub/Sub commands.")
              .complexity("Depends on subcommand."));

  /** The command groups for the command table. */
  public static final List<CommandGroup> COMMAND_GROUPS =
      List.of(CommandGroup.of("pubsub", List.of(SPECS, CONTAINER)));

  private final PubSubBroker broker;
  private final PlainPubSub plain;
  private final PubSubPeers peers;
  private final PlainRelay relay;
  private final PeerQueries queries;

  /** Creates the feature from this node's broker and its connection to the other nodes. */
  public PubSubCommands(
      PubSubBroker broker,
      PubSubPeers peers,
      PlainRelay relay,
      PlainPubSub plain,
      PeerQueries queries) {
    this.relay = relay;
    this.queries = queries;
    this.broker = broker;
    this.plain = plain;
    this.peers = peers;
  }

  private static CommandSpec subscriptionSpec(String syntax) {
    return CommandSpec.node(syntax).flags(PUBSUB, NOSCRIPT, LOADING, STALE);
  }

  private static CommandSpec introspectionSpec(String syntax) {
    return CommandSpec.node(syntax).since("2.8.0").flags(PUBSUB, LOADING, STALE);
  }

  @Override
  public void bind(Bindings bindings) {
    PublishCommand publish = new PublishCommand(Topic.CHANNEL, broker, peers, relay, plain);
    PublishCommand shardPublish =
        new PublishCommand(Topic.SHARD_CHANNEL, broker, peers, relay, plain);
    for (Topic topic : Topic.values()) {
      SubscribeCommand subscribe = new SubscribeCommand(broker, plain, topic);
      bindings
          .run(topic.subscribed(), subscribe)
          .inEntry(topic.subscribed(), subscribe)
          .beforeExec(topic.subscribed(), subscribe)
          .beforeExec(
              topic.unsubscribed(),
              (session, queued, limits) ->
                  QueuedSubscriptions.of(session, limits).unsubscribe(topic, queued.arguments()));
    }
    bindings
        .run("unsubscribe", new UnsubscribeCommand(broker, plain, Topic.CHANNEL))
        .run("punsubscribe", new UnsubscribeCommand(broker, plain, Topic.PATTERN))
        .run("sunsubscribe", new UnsubscribeCommand(broker, plain, Topic.SHARD_CHANNEL))
        .run("publish", publish)
        .run("spublish", shardPublish)
        .inEntry("publish", publish)
        .inEntry("spublish", shardPublish)
        .gauge("pubsub_channels", () -> broker.count(Topic.CHANNEL))
        .gauge("pubsub_patterns", () -> broker.count(Topic.PATTERN))
        .gauge("pubsubshard_channels", () -> broker.count(Topic.SHARD_CHANNEL))
        .gate(new SubscribedMode());
    new PubSubIntrospection(broker, queries).bind(bindings);
  }
}
