package io.flotilla.node.shard;

import static io.flotilla.node.consensus.ReplicatedStateMachine.UNBOUNDED_COST;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.ScriptedNode.Client;
import io.flotilla.node.shard.ScriptedNode.Shard;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.keyspace.NotificationConfig;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.settings.ClusterSettings;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A batch that is wrongly reported as cheap would stop the heartbeats of all groups. */
final class ApplyCostTest {
  private final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());
  private final Listeners listeners = new Listeners();
  private final Shard shard = leadWithListeners();
  private final Client client = node.connect();

  @Test
  void boundedCommandsExistAndAreQuick() {
    CommandTable table = new CommandTable(CommandGroups.ALL);
    assertThat(table.all())
        .filteredOn(command -> command.hasBoundedCost(new byte[0][]))
        .allMatch(Command::isQuick)
        .extracting(Command::fullName)
        .containsExactlyInAnyOrder(
            """
            set setnx setex psetex incr incrby decr decrby exists expire expireat pexpire pexpireat
            persist ttl pttl hset hsetnx hmset lpush rpush sadd srem sismember zadd zincrby zrem zscore
            """
                .strip()
                .split("\\s", -1));
  }

  @Test
  void costGrowsWithCommandsAndBytes() {
    client.set(shard);
    client.set(shard);
    client.send(shard, Request.Kind.WRITE, "SET", "key", "x".repeat(10 << 10));
    assertThat(cost()).isEqualTo(13);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "EVAL return 0",
        "SPOP key 1000000",
        "SETRANGE key 100000000 x",
        "FLUSHALL",
        "GET key",
        "GETEX key",
        "GETDEL key",
        "GETSET key value",
        "SET key value EX 1 get",
        "SET key value IFDEQ 0123456789abcdef",
        "SET key value ifdne 0123456789abcdef",
        "HGET key field",
        "HINCRBY key field 1"
      })
  void oneExpensiveCommandMakesBatchUnbounded(String command) {
    client.set(shard);
    client.send(shard, Request.Kind.WRITE, command.split(" ", -1));
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void keyOrValueNamedGetIsNoOption() {
    client.send(shard, Request.Kind.WRITE, "SET", "GET", "GET");
    assertThat(cost()).isEqualTo(1);
  }

  @Test
  void writeIsUnboundedWhileClientsTrackKeys() {
    client.set(shard);
    assertThat(cost()).isEqualTo(1);
    listeners.tracking = true;
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void writeIsUnboundedWhileSubscribersAreNotified() {
    listeners.subscribed = true;
    client.set(shard);
    assertThat(cost()).as("without notifications").isEqualTo(1);
    shard.apply();
    node.advance(0);
    var settled =
        shard.replica.propose(time ->
            new LogEntry.Settle(time, 1, Map.of(ClusterSettings.NOTIFICATIONS.name(), "KEA")));
    shard.apply();
    assertThat(settled).isCompleted();
    client.set(shard);
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
    listeners.subscribed = false;
    assertThat(cost()).isEqualTo(1);
  }

  @Test
  void pushIsUnboundedWhileClientsAreBlocked() {
    var raised = shard.replica.propose(time -> new LogEntry.Raise(time, FeatureLevel.NEWEST));
    shard.apply();
    assertThat(raised).isCompleted();
    node.connect().send(shard, Request.Kind.WRITE, "BLPOP", "list", "0");
    node.advance(0);
    shard.apply();
    client.send(shard, Request.Kind.WRITE, "LPUSH", "list", "element");
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void writeIsUnboundedWhileReadWaitsForIt() {
    client.set(shard);
    node.advance(0);
    shard.log.committed++;
    node.connect().get(shard);
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
  }

  @Test
  void writeIsUnboundedWhileKeyspaceIsScanned() {
    var check = shard.replica.propose(time -> new LogEntry.Check(time, 1));
    assertThat(cost()).as("an internal entry").isEqualTo(UNBOUNDED_COST);
    shard.apply();
    assertThat(check).isCompleted();
    client.set(shard);
    assertThat(cost()).isEqualTo(UNBOUNDED_COST);
    shard.loop.pass();
    assertThat(cost()).isEqualTo(1);
  }

  private Shard leadWithListeners() {
    node.shards.setListeners(listeners, listeners);
    return node.lead();
  }

  private int cost() {
    node.advance(0);
    return shard.replica.applyCost(shard.log.proposed.element());
  }

  private static final class Listeners implements PubSubListener, ClientTrackingListener {
    boolean subscribed;
    boolean tracking;

    @Override
    public boolean hasSubscribers() {
      return subscribed;
    }

    @Override
    public Set<String> subscribedNames(SubscriberCounts.Kind kind) {
      return Set.of();
    }

    @Override
    public int receivers(byte[] channel) {
      return 0;
    }

    @Override
    public int subscribers(SubscriberCounts.Kind kind, String name) {
      return 0;
    }

    @Override
    public boolean hasTrackingClients() {
      return tracking;
    }

    @Override
    public void notifyKeyspaceEvent(
        NotificationConfig config, int database, String event, byte[] key) {}

    @Override
    public void notifyFieldEvent(
        NotificationConfig config, int database, String event, byte[] key, List<byte[]> fields) {}

    @Override
    public void missedEvents() {}

    @Override
    public void publish(byte[] channel, byte[] text, boolean inShard) {}

    @Override
    public void keysAccessed(GroupId shard, boolean asLeader, long client, List<KeyUse> uses) {}

    @Override
    public void invalidateAll(GroupId shard, boolean asLeader) {}
  }
}
