package io.flotilla.node.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.RdbFile;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * A backup between any two steps of a transaction equals the one before its LOCK or, from its
 * DECIDE on, the one after its last COMMIT.
 */
final class TransactionBackupTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  private static final NodeId NODE = new NodeId("f".repeat(40));
  private static final SipHash HASH = new SipHash(11, 12);

  /** The owners of the hash tags b, c and a. The second also stores database 1. */
  private final Replica home = new Replica(0, 0, 4999);

  private final Replica second = new Replica(1, 5000, 9999);
  private final Replica third = new Replica(2, 10_000, 16_383);
  private final List<Replica> shards = List.of(home, second, third);
  private final TransactionId id = new TransactionId(home.id, home.sender, 1);

  private static final class Replica {
    final ShardId id;
    final ShardStateMachine machine = new ShardStateMachine(TABLE, 7, check -> {});
    final long sender;
    long nowMillis = 1_000_000;
    long number;
    byte[] snapshot = {};
    CommittedEffects effects = new CommittedEffects();

    Replica(int shard, int firstSlot, int lastSlot) {
      id = new ShardId(Integer.toString(shard).repeat(40));
      apply(now -> new LogEntry.Raise(now, FeatureLevel.NEWEST));
      apply(now -> new LogEntry.Genesis(now, HASH));
      apply(now -> new LogEntry.Own(now, List.of(new LogEntry.SlotRange(firstSlot, lastSlot, 1))));
      apply(now -> new LogEntry.OpenSender(now, NODE, 1));
      sender = machine.senderId(NODE, 1);
    }

    Reply[] apply(LongFunction<LogEntry> entry) {
      return machine.apply(1, machine.appliedIndex() + 1, entry.apply(nowMillis));
    }

    void run(int database, byte[][] argv) {
      number++;
      BatchItem item =
          new BatchItem.Forwarded(
              sender,
              number,
              number,
              false,
              0,
              Scope.plain(database, true),
              new BatchItem.Single(argv));
      Reply reply =
          apply(now -> new LogEntry.Batch(new BatchId(NODE, 1, number), now, List.of(item), null))[
              0];
      assertThat(reply).isNotInstanceOf(Reply.Error.class);
    }

    void run(String... lines) {
      Stream.of(lines).forEach(line -> run(0, argv(line)));
    }

    Runnable step(TransactionStep step) {
      return () -> run(0, StepCodec.encode(step));
    }

    void pin() {
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      machine.beginSnapshot(bytes::writeBytes);
      while (machine.hasWork()) {
        machine.step(Integer.MAX_VALUE);
      }
      snapshot = bytes.toByteArray();
      effects = new CommittedEffects();
    }

    LocalBackupSnapshots.Source source() {
      return () -> new ByteArrayInputStream(snapshot);
    }
  }

  private static byte[][] argv(String line) {
    return Stream.of(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new);
  }

  private static Operation.Call call(int database, String line) {
    return new Operation.Call(database, 42, false, argv(line), null);
  }

  private static Effects effects(String... lines) {
    return Effects.of(Stream.of(lines).map(line -> call(0, line)).toList());
  }

  private static DatabaseKey key(int database, String name) {
    return new DatabaseKey(database, Ascii.bytes(name));
  }

  /** Locks the whole shard if there are no keys. */
  private static TransactionStep lock(TransactionId transaction, List<DatabaseKey> keys) {
    return new TransactionStep.Lock(
        transaction, keys, List.of(), keys.isEmpty(), false, false, true);
  }

  private static List<DatabaseKey> keys(String... names) {
    return Stream.of(names).map(name -> key(0, name)).toList();
  }

  /** Runs the transaction with a backup after each step, and returns the last one. */
  private Map<String, String> assertAtomic(List<List<DatabaseKey>> keys, List<Effects> effects)
      throws Exception {
    Map<String, String> before = backUp();
    for (int i = 0; i < shards.size(); i++) {
      shards.get(i).step(lock(id, keys.get(i))).run();
      assertThat(backUp()).as("after LOCK %d", i).isEqualTo(before);
    }
    for (Replica shard : shards) {
      shard.nowMillis += 1000;
      shard.apply(LogEntry.Advance::new);
    }
    var others = new TreeMap<>(Map.of(second.id, effects.get(1), third.id, effects.get(2)));
    List<Map<String, String>> after = new ArrayList<>();
    for (Runnable step :
        List.of(
            home.step(new TransactionStep.Decide(id, effects.get(0), others)),
            second.step(new TransactionStep.Commit(id, effects.get(1))),
            third.step(new TransactionStep.Commit(id, effects.get(2))),
            home.step(new TransactionStep.Forget(List.of(id))))) {
      step.run();
      after.add(backUp());
    }
    assertThat(after.getLast()).isNotEqualTo(before);
    assertThat(after).containsOnly(after.getLast());
    return after.getLast();
  }

  @Test
  void createdChangedAndDeletedKeys() throws Exception {
    home.run("SET {b}balance 10");
    second.run("SET {c}balance 10", "SET {c}gone 1 EX 100", "SET {c}read 1", "SET {c}other 1");
    third.run(
        "SADD {a}set "
            + IntStream.range(0, 200).mapToObj(i -> "m" + i).collect(Collectors.joining(" ")),
        "SET {a}expiring 1 PX 500",
        "SET {a}expired 1 PX 500");
    List<DatabaseKey> ofSecond = new ArrayList<>(keys("{c}balance", "{c}gone", "{c}read"));
    ofSecond.add(key(1, "numbered"));

    Map<String, String> after =
        assertAtomic(
            List.of(
                keys("{b}balance"),
                ofSecond,
                keys("{a}set", "{a}new", "{a}expiring", "{a}expired", "{a}absent")),
            List.of(
                effects("DECR {b}balance"),
                Effects.of(
                    List.of(
                        call(0, "INCR {c}balance"),
                        call(0, "DEL {c}gone"),
                        call(1, "HSETEX numbered EX 100 FIELDS 1 f v"))),
                effects(
                    "SPOP {a}set 100",
                    "SET {a}new 1 EX 100",
                    "PERSIST {a}expiring",
                    "INCR {a}expired")));

    assertThat(after)
        .containsOnlyKeys(
            "0 {b}balance",
            "0 {c}balance",
            "0 {c}read",
            "0 {c}other",
            "1 numbered",
            "0 {a}set",
            "0 {a}new",
            "0 {a}expiring");
  }

  @Test
  void longStringsAndEffectsOfSeveralMessages() throws Exception {
    third.run("SETRANGE {a}long " + SnapshotKeyReader.MAX_WHOLE_STRING_BYTES + " x");

    assertAtomic(
        List.of(keys("{b}read"), keys("{c}large"), keys("{a}long")),
        List.of(
            Effects.NONE,
            effects("SET {c}large " + "0123456".repeat(100_000)),
            effects("APPEND {a}long y")));
  }

  @Test
  void flushAll() throws Exception {
    third.run("SETRANGE {a}long " + SnapshotKeyReader.MAX_WHOLE_STRING_BYTES + " x");
    assertThat(flush("FLUSHALL")).isEmpty();
  }

  @Test
  void flushOfDatabaseZero() throws Exception {
    assertThat(flush("FLUSHDB")).containsOnlyKeys("1 numbered");
  }

  private Map<String, String> flush(String command) throws Exception {
    home.run("SET {b} 1");
    second.run("SET {c} 1");
    second.run(1, argv("SET numbered 1"));
    third.run("SET {a} 1");
    return assertAtomic(
        List.of(keys(), keys(), keys()),
        List.of(effects(command), effects(command), effects(command)));
  }

  @Test
  void recordIsNotReplayedUnderTheLockOfAnotherTransaction() throws Exception {
    Effects increment = effects("INCR {c}n");
    home.step(lock(id, keys("{b}n"))).run();
    second.step(lock(id, keys("{c}n"))).run();
    home.step(
            new TransactionStep.Decide(
                id, Effects.NONE, new TreeMap<>(Map.of(second.id, increment))))
        .run();
    second.step(new TransactionStep.Commit(id, increment)).run();
    Map<String, String> committed = backUp();

    second.step(lock(new TransactionId(home.id, home.sender, 2), keys("{c}n"))).run();

    assertThat(backUp()).containsOnlyKeys("0 {c}n").isEqualTo(committed);
  }

  /** Returns the content of a backup file, and checks its counts. */
  private Map<String, String> backUp() throws BackupException, IOException {
    MetadataState.Builder state =
        MetadataState.newBuilder().addNodes(Node.newBuilder().setId("n1"));
    for (int i = 0; i < shards.size(); i++) {
      state.addShardsBuilder().setNumber(i).setGroupId("" + i).setId(shards.get(i).id.hex());
    }
    List<BackupPart> parts = new ArrayList<>();
    try (ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor()) {
      new ClusterBackup(
              BackupRequest.getDefaultInstance(),
              state::build,
              shard -> "n1",
              new Nodes(),
              calls,
              "test",
              () -> 0,
              parts::add)
          .run();
    }
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    parts.forEach(part -> file.writeBytes(part.getData().toByteArray()));
    Content content = new Content();
    new RdbFile(
            new ByteArrayInputStream(file.toByteArray()),
            RdbFile.Position.START,
            HASH,
            EncodingLimits.DEFAULT)
        .read(content);
    assertThat(content.announced).containsExactly((long) content.keys.size(), content.withTtl);
    assertThat(parts.getLast().getReport().getKeys()).isEqualTo(content.keys.size());
    return content.keys;
  }

  private static final class Content implements RdbFile.Listener {
    final Map<String, String> keys = new TreeMap<>();
    List<Long> announced = List.of();
    long withTtl;

    @Override
    public void aux(String name, byte[] value) {}

    @Override
    public void sizes(long all, long expiring) {
      announced = announced.isEmpty() ? List.of(all, expiring) : announced;
    }

    @Override
    public void key(long database, byte[] key, Value value, long expiresAtMillis) {
      withTtl += expiresAtMillis == Expirable.NEVER ? 0 : 1;
      String content = hashOf(value) + " until " + expiresAtMillis;
      assertThat(keys.put(database + " " + Ascii.text(key), content)).isNull();
    }

    /** The order of a set's members in a file is unspecified. */
    private static int hashOf(Value value) {
      if (value instanceof SetValue set) {
        Set<String> members = new TreeSet<>();
        set.forEach(member -> members.add(Ascii.text(member)));
        return members.toString().hashCode();
      }
      return Arrays.hashCode(DumpPayload.of(value));
    }

    @Override
    public void functions(byte[] library) {}

    @Override
    public void skipped(long database, byte[] key, String reason) {
      throw new AssertionError(reason);
    }

    @Override
    public void skippedOfModule(String module) {
      throw new AssertionError(module);
    }
  }

  private final class Nodes implements BackupRpc {
    private Replica replica(CutRequest request) {
      return shards.get(Integer.parseInt(request.getGroupId()));
    }

    @Override
    public void schedule(Node node, CutRequest request) {}

    @Override
    public long hold(Node node, CutRequest request, Duration maxHold) {
      return 1;
    }

    @Override
    public MakeCutResponse take(Node node, CutRequest request) {
      replica(request).pin();
      return MakeCutResponse.newBuilder().setTerm(1).build();
    }

    @Override
    public void readEffects(Node node, CutRequest request, Consumer<CutEffects> output)
        throws IOException {
      SnapshotEffectsReader.read(replica(request).source(), output);
    }

    @Override
    public void addEffects(Node node, CutRequest request, CutEffects effects) {
      replica(request).effects.add(effects);
    }

    @Override
    public void count(Node node, CutRequest request, Consumer<CutCount> output) throws IOException {
      Replica replica = replica(request);
      output.accept(
          LocalBackupSnapshots.countKeys(
              replica.source(),
              KeySelection.VISIBLE,
              replica.effects,
              BackupMemory.unlimited(),
              CutCount.newBuilder(),
              output));
    }

    @Override
    public void export(Node node, CutRequest request, Consumer<CutPiece> output)
        throws IOException {
      Replica replica = replica(request);
      LocalBackupSnapshots.exportKeys(
          replica.source(),
          KeySelection.VISIBLE,
          replica.effects,
          BackupMemory.unlimited(),
          false,
          output);
    }

    @Override
    public void keepAlive(Node node, CutRequest request) {}

    @Override
    public void release(Node node, CutRequest request) {}
  }
}
