package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.InMemoryShard;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.NoListeners;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.rdb.RawPayloads;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.testing.TestTimeouts;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the node's side of {@code flotilla follow} through the leader's executor and fences. */
final class KeySyncTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final ValueLimits LIMITS = new ValueLimits(1 << 20, 2 << 20);

  /** Later than the time of a new {@link BareMachine}, which creates the values. */
  private static final long SHARD_MILLIS = 3_000_000_000_000L;

  private static final long LATER_MILLIS = SHARD_MILLIS + 1_000_000;

  private static final ConnectionLoop INLINE =
      new ConnectionLoop() {
        @Override
        public void execute(Runnable task) {
          task.run();
        }

        @Override
        public void schedule(Runnable task, long delayNanos) {
          throw new AssertionError("the shard applies no backpressure");
        }

        @Override
        public boolean isOnLoop() {
          return true;
        }
      };

  private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
  private final InMemoryShard shard =
      new InMemoryShard(
          RdbImportTest.GROUP,
          TABLE,
          0,
          ClusterView.SLOTS - 1,
          NoListeners.INSTANCE,
          NoListeners.INSTANCE);
  private final LocalImportExecutor leader = new LocalImportExecutor();
  private ShardLeaders network = this::deliver;
  private long nowMillis = SHARD_MILLIS;
  private long token;
  private int level = FeatureLevel.NEWEST;

  @BeforeEach
  void startShard() {
    shard.clock(SHARD_MILLIS);
    newFence();
  }

  private void newFence() {
    token++;
    shards().setFence();
  }

  @AfterEach
  void close() {
    executor.shutdownNow();
  }

  private LoadResponse deliver(GroupId group, LoadRequest request) {
    assertThat(group).isEqualTo(shard.group());
    try {
      return leader.run(shard, INLINE, TABLE, request, TestTimeouts.WAIT);
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  private FencedShards shards() {
    return new FencedShards(
        network,
        new ClusterView.Builder()
            .clusterId("c")
            .featureLevel(level)
            .shard(RdbImportTest.VIEW.shards().getFirst())
            .build(),
        token,
        executor);
  }

  /** Returns the value that these commands give the key "k". */
  private static SourceValue.Builder value(String... commands) {
    BareMachine source = new BareMachine(TABLE);
    Stream.of(commands)
        .forEach(command ->
            assertThat(source.execute(argv(command))).isNotInstanceOf(Reply.Error.class));
    return SourceValue.newBuilder()
        .setKey(KeyName.newBuilder().setName(ByteString.copyFromUtf8("k")))
        .setPayload(ByteString.copyFrom(((Reply.Bulk) source.execute(argv("DUMP k"))).bytes()));
  }

  private static byte[][] argv(String command) {
    return Stream.of(command.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private SyncKeysResponse sync(SourceValue.Builder value) {
    return new KeySync(shards(), LIMITS, () -> nowMillis)
        .run(
            SyncKeysRequest.newBuilder()
                .addValues(value)
                .setBulk(true)
                .setCompareBefore(true)
                .setCompareAfter(true)
                .build());
  }

  private List<String> read(String... command) {
    return shards().read(shard.group(), 0, command).getStringsList().stream()
        .map(ByteString::toStringUtf8)
        .toList();
  }

  /** Keeps writes from the leader, and reports this verdict for them. */
  private List<LoadRequest> interceptWrites(LoadVerdict verdict) {
    List<LoadRequest> held = new ArrayList<>();
    network =
        (group, request) -> {
          if (request.getWork(0).getCommandsCount() == 0) {
            return deliver(group, request);
          }
          held.add(request);
          return ImportBatch.allFailed(request, verdict, "").toBuilder()
              .setSupportsFences(true)
              .build();
        };
    return held;
  }

  @Test
  void delayedWriteCannotOverwriteLaterOne() {
    List<LoadRequest> delayed = interceptWrites(LoadVerdict.LOAD_VERDICT_UNKNOWN);
    assertThatThrownBy(() -> sync(value("SET k old"))).isInstanceOf(ImportException.class);
    network = this::deliver;
    newFence();
    sync(value("SET k new"));

    deliver(shard.group(), delayed.getFirst());

    assertThat(read("GET", "k")).containsExactly("new");
  }

  @Test
  void reelectedLeaderRejectsItsOldToken() {
    shard.term(3);
    assertThatThrownBy(() -> sync(value("SET k v"))).hasMessageContaining("fencing token");
  }

  @Test
  void leaderThatIgnoresFencesIsNotUsed() {
    network = (group, request) -> deliver(group, request).toBuilder().clearSupportsFences().build();
    assertThatThrownBy(this::newFence).hasMessageContaining("upgrade all nodes");
  }

  @Test
  void writesOnlyWhatDiffers() {
    SourceValue.Builder hash = value("HSET k a 1 b 2");
    sync(hash);
    assertThat(sync(value("HSET k b 2 a 1")).getWritten()).isZero();
    assertThat(
            sync(value("HSET k a 1 b 2", "HPEXPIREAT k " + LATER_MILLIS + " FIELDS 1 a"))
                .getWritten())
        .isOne();
    sync(hash.setExpiresAtMillis(LATER_MILLIS));
    assertThat(sync(hash.setExpiresAtMillis(LATER_MILLIS + 1)).getWritten()).isOne();
    assertThat(sync(hash.setExpiresAtMillis(LATER_MILLIS + 5).setToleranceMillis(4)).getWritten())
        .isZero();
  }

  @Test
  void readingBackRevealsLostWrite() {
    sync(value("SET k old"));
    interceptWrites(LoadVerdict.LOAD_VERDICT_DONE);
    assertThat(sync(value("SET k new")).getProblems(0).getReason()).startsWith("different");
  }

  @Test
  void expirationBetweenTheTwoReadsIsNoDifference() {
    nowMillis = SHARD_MILLIS - 5_000;
    String expireField = "HPEXPIREAT k " + SHARD_MILLIS + " FIELDS 1 a";
    assertThat(sync(value("SET k v").setExpiresAtMillis(SHARD_MILLIS)).getProblemsList()).isEmpty();
    assertThat(sync(value("HSET k a 1", expireField)).getProblemsList()).isEmpty();
    assertThat(sync(value("HSET k a 1 b 2", expireField)).getProblemsList()).isEmpty();
    assertThat(read("HKEYS", "k")).containsExactly("b");
  }

  @Test
  void expiredLargeValueRemovesThePreviousOne() {
    sync(value("SET k old"));
    sync(value("SETRANGE k 1000000 v").setExpiresAtMillis(1));
    assertThat(read("KEYS", "*")).isEmpty();
  }

  @Test
  void oversizedValueIsReportedAndLeavesNoStaleCopy() {
    sync(value("SET k old"));
    assertThat(sync(value("SETRANGE k 3000000 v")).getProblems(0).getReason())
        .isEqualTo("a value larger than 2 MiB");
    assertThat(read("KEYS", "*")).isEmpty();
  }

  private static SourceValue.Builder raw(String value, int version) {
    return value("SET k v").setPayload(ByteString.copyFrom(RawPayloads.of(value, version)));
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 4, 5})
  void payloadIsJudgedByItsType(int clusterLevel) {
    level = clusterLevel;
    assertThat(sync(raw("\0\3new", 81)).getProblemsList()).isEmpty();
    assertThat(read("GET", "k")).containsExactly("new");
    assertThat(sync(raw("\37\1\1\1f\1v", 15)).getProblemsList()).isEmpty();
    assertThat(read("HGET", "k", "f")).containsExactly("v");
  }

  @Test
  void unreadableValueKeepsTheCopy() {
    sync(value("SET k old"));

    assertThat(sync(raw("\77", 99)).getProblems(0).getUnreadable()).isTrue();
    assertThat(read("GET", "k")).containsExactly("old");
  }

  @ParameterizedTest
  @CsvSource({"4, true, 100", "5, true, 1", "5, false, 100"})
  void keysOfAScanShareACommandFromLevel5(int clusterLevel, boolean bulk, int commands) {
    level = clusterLevel;
    List<LoadWork> sent = new ArrayList<>();
    network =
        (group, request) -> {
          sent.addAll(request.getWorkList());
          return deliver(group, request);
        };

    assertThat(syncHundredKeys(bulk).getProblemsList()).isEmpty();
    assertThat(sent).filteredOn(work -> work.getCommandsCount() > 0).hasSize(commands);
  }

  /** Writes hashes and streams, and reads them back. */
  private SyncKeysResponse syncHundredKeys(boolean bulk) {
    SyncKeysRequest.Builder request =
        SyncKeysRequest.newBuilder().setBulk(bulk).setCompareAfter(true);
    List<SourceValue.Builder> values =
        List.of(value("HSET k a 1"), value("XADD k 1 a 1", "XGROUP CREATE k g 0"));
    for (int i = 0; i < 100; i++) {
      request.addValues(
          values
              .get(i % 2)
              .setExpiresAtMillis(LATER_MILLIS)
              .setKey(KeyName.newBuilder().setName(ByteString.copyFromUtf8("k" + i))));
    }
    return new KeySync(shards(), LIMITS, () -> nowMillis).run(request.build());
  }

  @Test
  void keysThatGetOomTogetherAreRetriedOneByOne() {
    shard.budget(new EntryBudget(5_000, 1 << 20, 1 << 20, 1 << 20));
    List<String> errors = new ArrayList<>();
    network =
        (group, request) -> {
          LoadResponse response = deliver(group, request);
          errors.add(response.getOutcomes(0).getError());
          return response;
        };

    assertThat(syncHundredKeys(true).getProblemsList()).isEmpty();
    assertThat(errors.getFirst()).startsWith("OOM");
    assertThat(read("KEYS", "*")).hasSize(100);
  }

  @Test
  void oomOfTheRetryNamesTheKey() {
    shard.budget(new EntryBudget(0, 1 << 20, 1 << 20, 1 << 20));

    assertThatThrownBy(() -> syncHundredKeys(true))
        .isInstanceOf(ImportException.class)
        .hasMessageContainingAll("k0", "was rejected: OOM");
  }

  @Test
  void rejectedPackedKeysAreRestored() {
    network =
        (group, request) -> {
          network = this::deliver;
          return ImportBatch.allFailed(
                  request, LoadVerdict.LOAD_VERDICT_DONE, "ERR unknown command")
              .toBuilder()
              .setSupportsFences(true)
              .build();
        };
    new KeySync(
            new FencedShards(
                (group, request) -> network.load(group, request), shards().view(), token, executor),
            LIMITS,
            () -> nowMillis)
        .run(SyncKeysRequest.newBuilder().setBulk(true).addValues(value("SET k v")).build());

    assertThat(read("GET", "k")).containsExactly("v");
  }

  @Test
  void expiredValueRemovesThePreviousOne() {
    sync(value("SET k old"));
    sync(value("SET k new").setExpiresAtMillis(1));
    assertThat(read("KEYS", "*")).isEmpty();
  }
}
