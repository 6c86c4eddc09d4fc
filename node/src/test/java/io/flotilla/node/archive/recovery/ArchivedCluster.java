package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.format.MetadataChecksum;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.archive.MetadataRecord;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Writes an archive of three shards, which own the hash tags b, c and a, with a manual clock. */
final class ArchivedCluster {
  /** 2026-12-29T14:00:00Z. */
  static final long START = 1_798_552_800_000L;

  private static final int PARTS = 2;

  final Path directory;
  final ArchiveKeys keys;
  final MetadataState.Builder metadata = MetadataState.newBuilder();
  final List<ArchivedShard> shards = new ArrayList<>();
  final ArchivedShard b;
  final ArchivedShard c;
  final ArchivedShard a;
  long now = START;

  private final ArchiveStore store;

  ArchivedCluster(Path directory, String clusterId) {
    this.directory = directory;
    this.store = ArchiveStore.open(directory.toString());
    this.keys = new ArchiveKeys(clusterId);
    metadata
        .setClusterId(clusterId)
        .addSlotsBuilder()
        .getRangeBuilder()
        .setLast(HashSlot.COUNT - 1);
    b = addShard(new LogEntry.SlotRange(0, 4999, 1));
    c = addShard(new LogEntry.SlotRange(5000, 9999, 1));
    a = addShard(new LogEntry.SlotRange(10_000, HashSlot.COUNT - 1, 1));
  }

  ArchivedShard addShard(LogEntry.SlotRange... slots) {
    int number = metadata.getShardsCount() + metadata.getRemovedShardsCount();
    ArchivedShard shard = new ArchivedShard(number, List.of(slots), () -> now);
    shards.add(shard);
    metadata.addShards(shard.shard);
    return shard;
  }

  void removeShard(ArchivedShard shard) throws IOException {
    metadata.removeShards(shards.indexOf(shard)).addRemovedShards(shard.shard);
    shards.remove(shard);
    uploadMetadata();
  }

  /** Advances the clock to this many seconds after the start. */
  long at(double seconds) {
    now = time(seconds);
    return now;
  }

  static long time(double seconds) {
    return START + Math.round(seconds * 1000);
  }

  void base() throws IOException {
    BaseManifest.Builder manifest =
        BaseManifest.newBuilder().setTimeMillis(now).setMetadata(metadata);
    for (ArchivedShard shard : shards) {
      byte[] snapshot = shard.snapshot();
      for (int i = 0; i < PARTS; i++) {
        byte[] part =
            Arrays.copyOfRange(
                snapshot, snapshot.length * i / PARTS, snapshot.length * (i + 1) / PARTS);
        ArchiveObjects.write(store, keys.part(now, shard.shard.getGroupId(), i), part);
      }
      manifest
          .addShardsBuilder()
          .setGroupId(shard.shard.getGroupId())
          .setTerm(shard.term)
          .setIndex(shard.index())
          .setParts(PARTS)
          .setBytes(snapshot.length)
          .setGroupSeed(shard.seed);
    }
    ArchiveObjects.write(store, keys.manifest(now), manifest.build().toByteArray());
  }

  void upload() throws IOException {
    for (ArchivedShard shard : shards) {
      upload(shard);
    }
  }

  /** Uploads the shard's new entries, after one that has the current time. Returns the key. */
  String upload(ArchivedShard shard) throws IOException {
    shard.beginRound();
    LogSegment segment =
        shard.segment(shard.uploadedIndex + 1).toBuilder()
            .setMetadataVersion(metadata.getVersion())
            .setMetadataChecksum(MetadataChecksum.of(metadata))
            .build();
    shard.uploadedIndex = shard.index();
    String key =
        keys.segment(segment, shard.machine.replicatedTimeMillis() - shard.recordedSkewMillis);
    ArchiveObjects.write(store, key, segment.toByteArray());
    return key;
  }

  String uploadMetadata() throws IOException {
    return uploadMetadata(MetadataRecord.newBuilder().setPreviousVersion(metadata.getVersion()));
  }

  /** Uploads the first record of a new leader, which does not know its predecessor's last one. */
  void uploadMetadataAsNewLeader() throws IOException {
    uploadMetadata(MetadataRecord.newBuilder());
  }

  private String uploadMetadata(MetadataRecord.Builder record) throws IOException {
    metadata.setVersion(metadata.getVersion() + 1);
    String key = keys.metadata(metadata.getVersion(), now);
    ArchiveObjects.write(
        store, key, record.setTimeMillis(now).setMetadata(metadata).build().toByteArray());
    return key;
  }

  void delete(String key) throws IOException {
    Files.delete(directory.resolve(key));
  }

  void corrupt(String key) throws IOException {
    byte[] object = Files.readAllBytes(directory.resolve(key));
    object[object.length / 2] ^= 1;
    Files.write(directory.resolve(key), object);
  }

  /** Locks keys on two shards for a transaction, or the whole shards if there is no key. */
  private TransactionId lock(
      ArchivedShard home, String homeKey, ArchivedShard other, String otherKey) {
    TransactionId id = new TransactionId(home.id, home.sender, home.index());
    home.step(lock(id, homeKey));
    other.step(lock(id, otherKey));
    return id;
  }

  private static TransactionStep lock(TransactionId id, String key) {
    List<DatabaseKey> keys =
        key.isEmpty() ? List.of() : List.of(new DatabaseKey(0, Ascii.bytes(key)));
    return new TransactionStep.Lock(id, keys, List.of(), keys.isEmpty(), false, false, true);
  }

  /** Runs a command on each of two shards in a transaction, with one second between its steps. */
  void transact(ArchivedShard home, String homeLine, ArchivedShard other, String otherLine)
      throws IOException {
    transact(home, homeLine, other, otherLine, () -> {});
  }

  /** Something that happens between two steps. */
  interface Action {
    void run() throws IOException;
  }

  void transact(
      ArchivedShard home,
      String homeLine,
      ArchivedShard other,
      String otherLine,
      Action afterDecide)
      throws IOException {
    TransactionId id = lock(home, key(homeLine), other, key(otherLine));
    now += 1000;
    var others = new TreeMap<>(Map.of(other.id, effects(otherLine)));
    home.step(new TransactionStep.Decide(id, effects(homeLine), others, other.here()));
    Dependencies decided = home.here();
    afterDecide.run();
    now += 1000;
    other.step(new TransactionStep.Commit(id, effects(otherLine), decided));
    now += 1000;
    home.step(new TransactionStep.Forget(List.of(id), other.here()));
  }

  private static String key(String line) {
    return line.contains(" ") ? line.split(" ", -1)[1] : "";
  }

  /** A prefix such as {@code 1:} selects a database. */
  static Effects effects(String line) {
    boolean selects = line.matches("\\d:.*");
    int database = selects ? line.charAt(0) - '0' : 0;
    byte[][] argv = ArchivedShard.argv(selects ? line.substring(2) : line);
    return Effects.of(List.of(new Operation.Call(database, 42, false, argv, null)));
  }

  /** Moves slots in a migration with this number, with one second between its four steps. */
  void move(long number, SlotSet slots, ArchivedShard from, ArchivedShard to) {
    MoveStep.Builder step = MoveStep.newBuilder().setNumber(number);
    SlotExport export = from.machine.moves().beginExport(number, slots);
    apply(to, export.openStep().toBuilder());
    now += 1000;
    step.getFreezeBuilder().addAllSlots(EntryCodec.ranges(slots));
    apply(from, step);
    while (!to.machine.moves().status(number).getSealed()) {
      apply(to, export.next(1 << 20).toBuilder());
    }
    now += 1000;
    step.getFinishBuilder().setEpoch(number + 1).addAllAfter(from.here().toProto());
    apply(to, step);
    now += 1000;
    step.getFinishBuilder().clearAfter().addAllAfter(to.here().toProto());
    apply(from, step);
  }

  private static void apply(ArchivedShard shard, MoveStep.Builder step) {
    shard.apply(now -> new LogEntry.Move(now, step.build()));
  }
}
