package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.snapshot.HashKey;
import io.flotilla.proto.snapshot.LastDeletion;
import io.flotilla.proto.snapshot.LastReplacement;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The complete replicated state of a shard: the keys and the contents of the snapshot header.
 *
 * <p>A restore creates a new instance, which is read and verified as a whole, so nothing from the
 * old state can survive.
 */
final class ShardState {
  long term = -1;
  long index = -1;
  long replicatedTimeMillis;
  int featureLevel;

  /** The commands and transactions that have run with a version of their own. */
  long versionedItems;

  final SlotOwnership ownership = new SlotOwnership();
  final ReplicatedSettings settings = new ReplicatedSettings();
  final BlockedClientsSection blocked = new BlockedClientsSection();
  final ScriptCache scripts = new ScriptCache();
  final ShardLibraries libraries = new ShardLibraries();
  final MovingSlots moving = new MovingSlots();
  final ChunkedCommands chunkedCommands = new ChunkedCommands();
  final Senders senders = new Senders();
  final CompletedBatches completedBatches = new CompletedBatches();
  final OpenTransactions transactions = new OpenTransactions();
  final MicrosecondClock clock = new MicrosecondClock();
  final ArchiveProgress archive = new ArchiveProgress();

  final TransactionsSection transactionsSection = new TransactionsSection(transactions);

  /** Register new header sections here. */
  private final List<SnapshotHeaderSection> sections =
      List.of(
          ownership,
          settings,
          blocked,
          scripts,
          libraries,
          moving,
          chunkedCommands,
          senders,
          completedBatches,
          clock,
          archive,
          transactionsSection);

  private @Nullable SipHash hash;
  private Databases databases = new Databases(new SipHash(0, 0));

  /** The version of the keys that change now. Below feature level 4, it is the log index. */
  long version() {
    return index + versionedItems;
  }

  /** Whether the shard has applied its Genesis entry. */
  boolean isInitialized() {
    return hash != null;
  }

  /** Initializes the shard with the hash function for its keys. */
  void initialize(SipHash clusterHash) {
    hash = clusterHash;
    databases = new Databases(clusterHash);
  }

  /** The databases; {@link #initialize} replaces the instance. */
  Databases databases() {
    return databases;
  }

  /**
   * Serializes all state except the keys as a snapshot header. Equal states produce equal bytes.
   */
  byte[] header() {
    ShardHead.Builder header =
        ShardHead.newBuilder()
            .setTerm(term)
            .setIndex(index)
            .setMachineTimeMillis(replicatedTimeMillis)
            .setFeatureLevel(featureLevel);
    if (hash != null) {
      header.setHash(HashKey.newBuilder().setKey0(hash.k0()).setKey1(hash.k1()));
    }
    for (Keyspace keyspace : databases.all()) {
      saveVersions(keyspace, header);
    }
    if (featureLevel >= FeatureLevel.EXACT_WATCH) {
      header.setVersionedItems(versionedItems);
      header.setTombstones(ByteString.copyFrom(databases.tombstones().encode()));
    }
    sections.forEach(section -> section.save(header));
    return header.build().toByteArray();
  }

  /** Returns the chunks that follow the header in a snapshot. */
  List<ByteString> chunks() {
    List<ByteString> chunks = new ArrayList<>(transactionsSection.chunks());
    chunks.addAll(chunkedCommands.chunks());
    return chunks;
  }

  /** Restores the next of those chunks. */
  void restoreChunk(byte[] chunk) {
    if (transactionsSection.expectsChunk()) {
      transactionsSection.restoreChunk(chunk);
    } else {
      chunkedCommands.restoreChunk(chunk);
    }
  }

  /** Writes what WATCH needs beyond the versions of existing keys. */
  private static void saveVersions(Keyspace keyspace, ShardHead.Builder header) {
    int database = keyspace.database();
    for (int slot = 0; keyspace.isAllocated() && slot < HashSlot.COUNT; slot++) {
      long deletion = keyspace.lastDeletion(slot);
      if (deletion != 0) {
        header.addLastDeletions(
            LastDeletion.newBuilder().setDatabase(database).setSlot(slot).setIndex(deletion));
      }
    }
    if (keyspace.lastReplacement() != 0) {
      header.addLastReplacements(
          LastReplacement.newBuilder().setDatabase(database).setIndex(keyspace.lastReplacement()));
    }
  }

  /**
   * Loads a snapshot header into this empty state and returns the databases to load the keys into.
   * No key expires while they are loaded.
   *
   * @throws CorruptException if the header is invalid or has a newer feature level
   */
  Databases restore(byte[] bytes) {
    ShardHead header;
    try {
      header = ShardHead.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("cannot parse snapshot header: " + e.getMessage());
    }
    if (header.getFeatureLevel() > FeatureLevel.NEWEST) {
      throw new CorruptException(
          "the snapshot has feature level "
              + header.getFeatureLevel()
              + ", but this version only supports up to "
              + FeatureLevel.NEWEST);
    }
    term = header.getTerm();
    index = header.getIndex();
    replicatedTimeMillis = header.getMachineTimeMillis();
    featureLevel = header.getFeatureLevel();
    if (header.hasHash()) {
      initialize(new SipHash(header.getHash().getKey0(), header.getHash().getKey1()));
    }
    sections.forEach(section -> section.restore(header));
    versionedItems = header.getVersionedItems();
    if (!header.getTombstones().isEmpty()) {
      databases.tombstones().restore(new ByteSource(header.getTombstones().asReadOnlyByteBuffer()));
    }
    databases.beginWrite(0, version()); // before all expiration times
    databases.accessStats().settings(settings.memory(featureLevel));
    databases.accessStats().setTime(replicatedTimeMillis);
    for (LastDeletion deletion : header.getLastDeletionsList()) {
      if (deletion.getSlot() >= HashSlot.COUNT) {
        throw new CorruptException("snapshot header contains invalid slot " + deletion.getSlot());
      }
      databases
          .at(database(deletion.getDatabase()))
          .lastDeletion(deletion.getSlot(), deletion.getIndex());
    }
    for (LastReplacement replacement : header.getLastReplacementsList()) {
      databases.at(database(replacement.getDatabase())).lastReplacement(replacement.getIndex());
    }
    return databases;
  }

  /** Validates a database number from a snapshot header. */
  static int database(int number) {
    if (number < 0 || number >= Databases.COUNT) {
      throw new CorruptException("snapshot header contains invalid database " + number);
    }
    return number;
  }
}
