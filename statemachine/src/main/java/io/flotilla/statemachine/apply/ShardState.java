package io.flotilla.statemachine.apply;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.snapshot.HashKey;
import io.flotilla.proto.snapshot.LastDeletion;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the replicas of a shard agree on, and all of it: the keys, and what stands in the head of a
 * snapshot beside them.
 *
 * <p>A restored machine gets a new state, read and checked as a whole; so nothing that belongs to
 * the old one can be left behind.
 */
final class ShardState {
  long term = -1;
  long index = -1;
  long machineTimeMillis;
  int featureLevel;
  final SlotOwnership ownership = new SlotOwnership();
  final ReplicatedSettings settings = new ReplicatedSettings();
  final WaitingClients waiting = new WaitingClients();
  final KeptScripts scripts = new KeptScripts();
  final ShardLibraries libraries = new ShardLibraries();
  final MovingSlots moving = new MovingSlots();
  final Parcels parcels = new Parcels();

  /** Whatever else a room adds to the head takes its place here. */
  private final List<HeadPart> parts =
      List.of(ownership, settings, waiting, scripts, libraries, moving, parcels);

  private @Nullable SipHash hash;
  private Databases databases = new Databases(new SipHash(0, 0));

  /** Whether the shard has had its Genesis. */
  boolean hasBegun() {
    return hash != null;
  }

  /** The shard begins: its keys are placed by this hash. */
  void begin(SipHash clusterHash) {
    hash = clusterHash;
    databases = new Databases(clusterHash);
  }

  /** The keys; others than before {@link #begin}. */
  Databases databases() {
    return databases;
  }

  /** All that is no key, as a snapshot has it; equal states in equal bytes. */
  byte[] head() {
    ShardHead.Builder head =
        ShardHead.newBuilder()
            .setTerm(term)
            .setIndex(index)
            .setMachineTimeMillis(machineTimeMillis)
            .setFeatureLevel(featureLevel);
    if (hash != null) {
      head.setHash(HashKey.newBuilder().setKey0(hash.k0()).setKey1(hash.k1()));
    }
    Keyspace keyspace = databases.at(Databases.FIRST);
    for (int slot = 0; slot < HashSlot.COUNT; slot++) {
      long deletion = keyspace.lastDeletion(slot);
      if (deletion != 0) {
        head.addLastDeletions(LastDeletion.newBuilder().setSlot(slot).setIndex(deletion));
      }
    }
    parts.forEach(part -> part.save(head));
    return head.build().toByteArray();
  }

  /**
   * Takes over, into a state that holds nothing yet, what a snapshot's head says, and gives out the
   * keyspace that its keys go into. Nothing expires while they are put back.
   *
   * @throws CorruptException if these bytes are no such head, or one of a later feature level
   */
  Keyspace restore(byte[] bytes) {
    ShardHead head;
    try {
      head = ShardHead.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("the head of the snapshot cannot be read: " + e.getMessage());
    }
    if (head.getFeatureLevel() > FeatureLevel.NEWEST) {
      throw new CorruptException(
          "the snapshot has feature level "
              + head.getFeatureLevel()
              + "; this release knows "
              + FeatureLevel.NEWEST);
    }
    term = head.getTerm();
    index = head.getIndex();
    machineTimeMillis = head.getMachineTimeMillis();
    featureLevel = head.getFeatureLevel();
    if (head.hasHash()) {
      begin(new SipHash(head.getHash().getKey0(), head.getHash().getKey1()));
    }
    parts.forEach(part -> part.restore(head));
    Keyspace keyspace = databases.at(Databases.FIRST);
    keyspace.beginWrite(0, index); // before all deadlines
    keyspace.usage().settings(settings.memory(featureLevel));
    keyspace.usage().at(machineTimeMillis);
    for (LastDeletion deletion : head.getLastDeletionsList()) {
      if (deletion.getSlot() >= HashSlot.COUNT) {
        throw new CorruptException("the head of the snapshot names slot " + deletion.getSlot());
      }
      keyspace.lastDeletion(deletion.getSlot(), deletion.getIndex());
    }
    return keyspace;
  }
}
