package io.flotilla.node.rdbimport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Combines the writes of distinct keys into {@link BulkLoadCommands}, by shard and database.
 *
 * @param <T> the caller's description of a key
 */
final class PackedWrites<T> {
  /** Size of one command: about one log entry. */
  private static final long COMMAND_BYTES = KeyBatchLoader.CALL_BYTES / 2;

  private record Destination(GroupId shard, int database) {}

  /** The keys of one command. */
  static final class Group<T> {
    final List<T> keys = new ArrayList<>();
    private final List<byte[]> names = new ArrayList<>();
    private final List<ByteBuffer> payloads = new ArrayList<>();
    private final int database;
    private long bytes;

    private Group(int database) {
      this.database = database;
    }

    FencedShards.Routed work() {
      LoadWork work =
          ImportBatch.of(
              List.<byte[][]>of(BulkLoadCommands.keys(names, payloads, /* replace= */ true)));
      return new FencedShards.Routed(
          Databases.owningSlot(database, names.getFirst()), ImportBatch.inDatabase(database, work));
    }
  }

  private final FencedShards shards;
  private final Map<Destination, Group<T>> open = new HashMap<>();
  private final List<Group<T>> groups = new ArrayList<>();

  PackedWrites(FencedShards shards) {
    this.shards = shards;
  }

  /** Adds a write, or returns false if the value has no packed form that fits into a command. */
  boolean add(T key, int database, byte[] name, Value value, long expiresAtMillis) {
    byte[] payload = BulkLoadCommands.payload(value, expiresAtMillis, COMMAND_BYTES - name.length);
    if (payload == null) {
      return false;
    }
    Destination destination =
        new Destination(shards.owner(Databases.owningSlot(database, name)), database);
    Group<T> group = open.get(destination);
    if (group == null || group.bytes + name.length + payload.length > COMMAND_BYTES) {
      group = new Group<>(database);
      open.put(destination, group);
      groups.add(group);
    }
    group.keys.add(key);
    group.names.add(name);
    group.payloads.add(ByteBuffer.wrap(payload));
    group.bytes += name.length + payload.length;
    return true;
  }

  List<Group<T>> groups() {
    return groups;
  }
}
