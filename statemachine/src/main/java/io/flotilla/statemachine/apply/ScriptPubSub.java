package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import io.flotilla.statemachine.log.SubscriberCounts.Listing;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * PUBLISH, SPUBLISH and PUBSUB in one script call. Every replica executes a logged script, but only
 * the proposer delivers its messages, and all replicas reply from the entry's {@link
 * SubscriberCounts} or recorded replies. A script outside the log or in a dry run reads the current
 * subscriptions.
 *
 * <p>If the entry lacks a count that the script uses, the script is undone and {@linkplain
 * ReplicaLocalValues#uncounted deferred}. Below feature level 7, PUBSUB fails instead, and PUBLISH
 * omits those subscribers from its reply.
 */
final class ScriptPubSub {
  private static final Reply.Error NOT_COUNTED =
      new Reply.Error(
          "ERR The subscribers were not counted for this script. Write 'PUBSUB' literally in its"
              + " source and pass the channel in KEYS or ARGV, or call PUBSUB outside the script");

  private static final Reply.Error RECEIVERS_NOT_COUNTED =
      new Reply.Error(
          "ERR The subscribers are too many to be counted for this script. Pass the channel in KEYS"
              + " or ARGV, or discard the result of PUBLISH");

  private static final Reply.Error NOT_LISTED =
      new Reply.Error(
          "ERR The channels were not listed for this script, or are too many. Write 'PUBSUB' and"
              + " 'CHANNELS' literally in its source, or use EVAL_RO or FCALL_RO");

  private final CommandExecutor executor;
  private final ScriptRunner.Call call;
  private final ScriptBudget scriptBudget;

  ScriptPubSub(CommandExecutor executor, ScriptRunner.Call call, ScriptBudget scriptBudget) {
    this.executor = executor;
    this.call = call;
    this.scriptBudget = scriptBudget;
  }

  static boolean isPublish(byte[][] argv) {
    return argv.length == 3
        && (Ascii.equalsIgnoreCase(argv[0], "PUBLISH")
            || Ascii.equalsIgnoreCase(argv[0], "SPUBLISH"));
  }

  /** Below feature level 3 entries have no counts, so the reply is 0 and costs no further steps. */
  Reply publish(byte[][] argv, boolean mayWrite, boolean usesCount) {
    if (!mayWrite) {
      return new Reply.Error("ERR Write commands are not allowed from read-only scripts.");
    }
    byte[] channel = argv[1];
    Reply rejection = scriptBudget.chargeMessage((long) channel.length + argv[2].length);
    if (rejection != null) {
      return rejection;
    }
    boolean inShard = Ascii.equalsIgnoreCase(argv[0], "SPUBLISH");
    if (inShard && !executor.servesChannel(channel)) {
      return new Reply.Error("ERR Script attempted to access a non local key in a cluster node");
    }
    Kind kind = inShard ? Kind.SHARD_CHANNEL : Kind.CHANNEL;
    Reply receivers = executor.localValues().count(call.context(), kind, channel, !inShard);
    if (receivers == null) {
      if (usesCount
          && call.context().featureLevel() >= FeatureLevel.WHOLE_REQUESTS
          && !listsReceivers(kind, channel)) {
        Reply error = executor.localValues().uncounted(RECEIVERS_NOT_COUNTED);
        executor.undoable().stop(RECEIVERS_NOT_COUNTED); // Or pcall would lose the message.
        return error;
      }
      long listed = logged().of(kind).subscribers().getOrDefault(Ascii.text(channel), 0);
      receivers = Reply.integer(inShard ? listed : listed + patternSubscribers(channel));
    }
    executor.observer().published(channel, argv[2], inShard);
    return receivers;
  }

  private boolean listsReceivers(Kind kind, byte[] channel) {
    Listing listing = logged().of(kind);
    return (listing.subscribers().containsKey(Ascii.text(channel)) || covers(listing, channel))
        && (kind == Kind.SHARD_CHANNEL
            || logged().patterns().coverage() == SubscriberCounts.Coverage.ALL);
  }

  private long patternSubscribers(byte[] channel) {
    Budget budget = scriptBudget.budget();
    long subscribers = 0;
    for (Map.Entry<String, Integer> each : logged().patterns().subscribers().entrySet()) {
      budget.chargeSteps(Meter.ELEMENT_STEPS);
      budget.chargeStepsForBytes(each.getKey().length());
      if (new Glob(Ascii.bytes(each.getKey())).matches(channel, budget::chargeSteps)) {
        subscribers += each.getValue();
      }
    }
    return subscribers;
  }

  /** Replies to a PUBSUB subcommand. Returns null for any other command. */
  @Nullable Reply introspect(byte[][] argv) {
    if (argv.length < 2 || !Ascii.equalsIgnoreCase(argv[0], "PUBSUB")) {
      return null;
    }
    if (Ascii.equalsIgnoreCase(argv[1], "NUMSUB")) {
      return counts(Kind.CHANNEL, argv);
    }
    if (Ascii.equalsIgnoreCase(argv[1], "SHARDNUMSUB")) {
      return counts(Kind.SHARD_CHANNEL, argv);
    }
    if (Ascii.equalsIgnoreCase(argv[1], "NUMPAT") && argv.length == 2) {
      StateMachineObserver node = executor.localValues().subscriptions(call.context());
      int patterns =
          node == null
              ? logged().patternCount()
              : node.subscribedNames(isPlain(), Kind.PATTERN).size();
      return patterns < 0 ? executor.localValues().uncounted(NOT_COUNTED) : Reply.integer(patterns);
    }
    if (call.context().featureLevel() < FeatureLevel.SHARED_SUBSCRIPTIONS) {
      return null;
    }
    if (Ascii.equalsIgnoreCase(argv[1], "CHANNELS")) {
      return names(Kind.CHANNEL, argv);
    }
    return Ascii.equalsIgnoreCase(argv[1], "SHARDCHANNELS")
        ? names(Kind.SHARD_CHANNEL, argv)
        : null;
  }

  private boolean isPlain() {
    return executor.scope().isPlain();
  }

  /** The entry's counts for the port of the script's client. */
  private SubscriberCounts logged() {
    SubscriberCounts allNodes = executor.subscribers().allNodes();
    return allNodes != null && isPlain() ? allNodes : executor.subscribers();
  }

  private Reply names(Kind kind, byte[][] argv) {
    if (argv.length > 3) {
      return new Reply.Error(
          "ERR unknown subcommand or wrong number of arguments for '"
              + Ascii.text(argv[1])
              + "'. Try PUBSUB HELP.");
    }
    StateMachineObserver node = executor.localValues().subscriptions(call.context());
    if (node != null) {
      return matching(node.subscribedNames(isPlain(), kind), argv);
    }
    Listing listing = logged().of(kind);
    return listing.coverage() == SubscriberCounts.Coverage.ALL
        ? matching(listing.subscribers().keySet(), argv)
        : executor.localValues().uncounted(NOT_LISTED);
  }

  private Reply matching(Collection<String> names, byte[][] argv) {
    Budget budget = scriptBudget.budget();
    Glob pattern = argv.length == 3 ? new Glob(argv[2]) : null;
    List<Reply> matches = new ArrayList<>();
    long bytes = 0;
    for (String each : names) {
      budget.chargeSteps(Meter.ELEMENT_STEPS);
      budget.chargeStepsForBytes(each.length());
      byte[] name = Ascii.bytes(each);
      if (pattern == null || pattern.matches(name, budget::chargeSteps)) {
        matches.add(Reply.bulk(name));
        bytes += LuaString.OVERHEAD_BYTES + name.length;
        if (bytes > budget.bytesLeft()) {
          budget.collect();
          if (bytes > budget.bytesLeft()) {
            throw budget.outOfMemory();
          }
        }
      }
    }
    return Reply.array(matches);
  }

  private Reply counts(Kind kind, byte[][] argv) {
    List<Reply> counts = new ArrayList<>();
    for (int i = 2; i < argv.length; i++) {
      Reply subscribers = subscribers(kind, argv[i]);
      if (subscribers == null) {
        return executor.localValues().uncounted(NOT_COUNTED);
      }
      counts.add(Reply.bulk(argv[i]));
      counts.add(subscribers);
    }
    return Reply.array(counts);
  }

  /** Returns null if the entry does not determine the count. */
  private @Nullable Reply subscribers(Kind kind, byte[] channel) {
    Reply counted = executor.localValues().count(call.context(), kind, channel, false);
    if (counted != null) {
      return counted;
    }
    Listing listing = logged().of(kind);
    Integer listed = listing.subscribers().get(Ascii.text(channel));
    if (listed != null) {
      return Reply.integer(listed);
    }
    return covers(listing, channel) ? Reply.ZERO : null;
  }

  /** Whether the listing would contain this channel if it had subscribers. */
  private boolean covers(Listing listing, byte[] channel) {
    return switch (listing.coverage()) {
      case ALL -> true;
      case ARGUMENTS ->
          channel.length <= SubscriberCounts.MAX_ARGUMENT_BYTES
              && (contains(call.keys(), channel) || contains(call.arguments(), channel));
      case SOME -> false;
    };
  }

  private boolean contains(List<byte[]> arguments, byte[] channel) {
    scriptBudget
        .budget()
        .chargeSteps(arguments.size() * (1L + channel.length / Budget.BYTES_PER_STEP));
    return arguments.stream().anyMatch(argument -> Arrays.equals(argument, channel));
  }
}
