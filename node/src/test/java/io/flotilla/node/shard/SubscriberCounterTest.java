package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.log.SubscriberCounts.Coverage;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests which subscriber counts the leader writes into an entry. */
final class SubscriberCounterTest {
  private final Map<String, Integer> channels = new TreeMap<>(Map.of("news", 2));
  private final SubscriberCounter counter = new SubscriberCounter(new Subscribers());

  @Test
  void encodedEntryHasCountsFromLevel3() {
    assertThat(proposedAtLevel(2)).isEqualTo(SubscriberCounts.NONE);
    assertThat(proposedAtLevel(FeatureLevel.REDIS_8).channels().subscribers()).isEqualTo(channels);
  }

  @Test
  void nothingIsListedUnlessAScriptMayUsePubSub() {
    assertThat(count("SET a publish")).isEqualTo(SubscriberCounts.NONE);
    assertThat(count("EVAL return(1) 0 news")).isEqualTo(SubscriberCounts.UNKNOWN);
    assertThat(count("EVAL return(1) 0 spublish").channels().subscribers()).isEqualTo(channels);
    assertThat(count("FCALL f 0").channels().subscribers()).isEqualTo(channels);
  }

  @Test
  void cachedScriptMayPublishUntilItsSourceIsKnown() {
    assertThat(count("EVALSHA AB 0").channels().subscribers()).isEqualTo(channels);
    counter.remember("ab", Ascii.bytes("return 1"));
    counter.remember("cd", Ascii.bytes("redis.call('Publish', 'a', 'b')"));
    assertThat(count("EVALSHA AB 0")).isEqualTo(SubscriberCounts.UNKNOWN);
    assertThat(count("EVALSHA cd 0").channels().subscribers()).isEqualTo(channels);
  }

  @Test
  void rememberedChannelsAreCountedOnce() {
    byte[] source = Ascii.bytes("redis.call('publish', '" + "c".repeat(128) + "', 'b')");
    counter.remember("ab", source);
    long bytes = counter.bytes();
    counter.remember("ab", source);

    assertThat(counter.bytes()).isEqualTo(bytes).isGreaterThan(128);
  }

  @Test
  void countsStayWithinTheEntryLimit() {
    BatchItem exec =
        new BatchItem.Transaction(List.of(), List.<byte[][]>of(argv("FCALL f 0 news")));
    SubscriberCounts.Listing listing = counter.count(List.of(exec), 10, false).channels();
    assertThat(listing.subscribers()).isEmpty();
    assertThat(listing.coverage()).isEqualTo(Coverage.SOME);
  }

  private SubscriberCounts proposedAtLevel(int level) {
    ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());
    node.shards.setListeners(new Subscribers(), NoListeners.INSTANCE);
    ScriptedNode.Shard shard = node.lead();
    var raise = shard.replica.propose(time -> new LogEntry.Raise(time, level));
    shard.apply();
    raise.join();
    node.connect().send(shard, Request.Kind.WRITE, "FCALL", "f", "0");
    node.advance(0);
    LogEntry entry = EntryCodec.decode(shard.log.proposed.element().entry().duplicate());
    return ((LogEntry.Batch) entry).subscribers();
  }

  private SubscriberCounts count(String line) {
    return counter.count(List.of(new BatchItem.Single(argv(line))), Long.MAX_VALUE, false);
  }

  private static byte[][] argv(String line) {
    return Arrays.stream(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private final class Subscribers implements PubSubListener {
    @Override
    public void notifyFieldEvent(
        NotificationConfig config, int database, String event, byte[] key, List<byte[]> fields) {}

    @Override
    public boolean hasSubscribers() {
      return true;
    }

    @Override
    public Set<String> subscribedNames(Kind kind) {
      return kind == Kind.CHANNEL ? channels.keySet() : Set.of();
    }

    @Override
    public int receivers(byte[] channel) {
      return subscribers(Kind.CHANNEL, Ascii.text(channel));
    }

    @Override
    public int subscribers(Kind kind, String name) {
      return kind == Kind.CHANNEL ? channels.getOrDefault(name, 0) : 0;
    }

    @Override
    public void notifyKeyspaceEvent(
        NotificationConfig config, int database, String event, byte[] key) {}

    @Override
    public void missedEvents() {}

    @Override
    public void publish(byte[] channel, byte[] text, boolean inShard) {}
  }
}
