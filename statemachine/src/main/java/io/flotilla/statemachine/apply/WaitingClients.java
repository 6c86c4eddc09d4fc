package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.blocking.Waiter.Name;
import io.flotilla.statemachine.blocking.Waiters;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.Wait;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * The waiting clients as a part of the snapshot's head: those of a shard, in the order of arrival.
 */
final class WaitingClients implements HeadPart {
  private static final List<DataType<?>> TYPES =
      List.of(DataType.LIST, DataType.SORTED_SET, DataType.STREAM);

  final Waiters waiters = new Waiters();

  @Override
  public void save(ShardHead.Builder head) {
    for (Waiter waiter : waiters.all()) {
      Wait wait = waiter.awaited();
      var saved =
          io.flotilla.proto.snapshot.Waiter.newBuilder()
              .setIndex(waiter.name().index())
              .setPlace(waiter.name().place())
              .setType(wait.type().toString())
              .setEvenGone(wait.evenGone())
              .setNilArray(wait.otherwise().equals(Reply.NIL_ARRAY));
      wait.keys().forEach(key -> saved.addKeys(UnsafeByteOperations.unsafeWrap(key)));
      for (byte[] argument : wait.again()) {
        saved.addArguments(UnsafeByteOperations.unsafeWrap(argument));
      }
      head.addWaiters(saved);
    }
  }

  @Override
  public void restore(ShardHead head) {
    for (io.flotilla.proto.snapshot.Waiter saved : head.getWaitersList()) {
      Name name = new Name(saved.getIndex(), saved.getPlace());
      if (saved.getArgumentsCount() == 0 || saved.getKeysCount() == 0) {
        throw new CorruptException("the head of the snapshot has a client that waits for nothing");
      }
      waiters.add(
          new Waiter(
              name,
              new Wait(
                  type(saved.getType()),
                  saved.getEvenGone(),
                  saved.getKeysList().stream().map(ByteString::toByteArray).toList(),
                  saved.getArgumentsList().stream()
                      .map(ByteString::toByteArray)
                      .toArray(byte[][]::new),
                  saved.getNilArray() ? Reply.NIL_ARRAY : Reply.NIL)));
    }
  }

  /**
   * Marks the keys that were ready when a snapshot was taken, as far as its content shows. Programs
   * of feature level 2 take snapshots between a sweep and the next command. A group's reader blocks
   * only on streams that exist and is released once one is gone, so its missing key was ready.
   *
   * @param restored the snapshot's keys, at a time before all expiry times
   */
  void recoverReadyKeys(Keyspace restored) {
    for (Waiter waiter : waiters.all()) {
      if (waiter.awaited().evenGone()) {
        waiter.awaited().keys().stream()
            .filter(key -> !restored.exists(key))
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
    throw new CorruptException("the head of the snapshot has a client that waits for a " + name);
  }
}
