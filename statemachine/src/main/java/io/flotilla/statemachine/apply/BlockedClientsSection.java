package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.PlainScope;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.blocking.Waiters;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.BlockingCondition;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** Snapshot header section for a shard's blocked clients, in arrival order. */
final class BlockedClientsSection implements SnapshotHeaderSection {
  private static final List<DataType<?>> TYPES =
      List.of(DataType.LIST, DataType.SORTED_SET, DataType.STREAM);

  final Waiters waiters = new Waiters();

  @Override
  public void save(ShardHead.Builder header) {
    for (Waiter waiter : waiters.all()) {
      BlockingCondition condition = waiter.condition();
      var saved =
          io.flotilla.proto.snapshot.Waiter.newBuilder()
              .setIndex(waiter.name().index())
              .setPlace(waiter.name().position())
              .setType(condition.type().toString())
              .setEvenGone(condition.wakeOnDelete())
              .setNilArray(condition.timeoutReply().equals(Reply.NIL_ARRAY));
      condition.keys().forEach(key -> saved.addKeys(UnsafeByteOperations.unsafeWrap(key)));
      for (byte[] argument : condition.retryArgv()) {
        saved.addArguments(UnsafeByteOperations.unsafeWrap(argument));
      }
      Scope scope = waiter.scope();
      if (scope.isPlain()) {
        saved.setPlain(
            PlainScope.newBuilder()
                .setDatabase(scope.database())
                .setSplit(scope.mode() == Scope.Mode.PLAIN_SPLIT));
      }
      header.addWaiters(saved);
    }
  }

  @Override
  public void restore(ShardHead header) {
    for (io.flotilla.proto.snapshot.Waiter saved : header.getWaitersList()) {
      Name name = new Name(saved.getIndex(), saved.getPlace());
      if (saved.getArgumentsCount() == 0 || saved.getKeysCount() == 0) {
        throw new CorruptException(
            "snapshot header contains a blocked client without a command or keys");
      }
      waiters.add(
          new Waiter(
              name,
              new BlockingCondition(
                  type(saved.getType()),
                  saved.getEvenGone(),
                  saved.getKeysList().stream().map(ByteString::toByteArray).toList(),
                  saved.getArgumentsList().stream()
                      .map(ByteString::toByteArray)
                      .toArray(byte[][]::new),
                  saved.getNilArray() ? Reply.NIL_ARRAY : Reply.NIL),
              saved.hasPlain() ? scope(saved.getPlain()) : Scope.CLUSTER));
    }
  }

  private static Scope scope(PlainScope saved) {
    return new Scope(
        ShardState.database(saved.getDatabase()),
        saved.getSplit() ? Scope.Mode.PLAIN_SPLIT : Scope.Mode.PLAIN);
  }

  /**
   * Marks the keys that were ready when a snapshot was taken, as far as its content shows. Versions
   * at feature level 2 take snapshots between a sweep and the next command. A consumer group reader
   * blocks only on streams that exist and is released once one is deleted, so its missing key was
   * ready.
   *
   * @param restored the snapshot's keys, at a time before all expiration times
   */
  void recoverReadyKeys(Databases restored) {
    for (Waiter waiter : waiters.all()) {
      if (waiter.condition().wakeOnDelete()) {
        waiter.keys().stream()
            .filter(each -> !restored.at(each.database()).exists(each.key()))
            .forEach(waiters::touched);
      }
    }
  }

  private static DataType<?> type(String name) {
    for (DataType<?> type : TYPES) {
      if (type.toString().equals(name)) {
        return type;
      }
    }
    throw new CorruptException(
        "snapshot header contains a client blocked on unsupported type " + name);
  }
}
