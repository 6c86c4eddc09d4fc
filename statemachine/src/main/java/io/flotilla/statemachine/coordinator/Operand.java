package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.TransferCodec;
import io.flotilla.statemachine.transactions.ValueTransfer;
import io.flotilla.statemachine.transactions.ValueTransfer.Description;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An existing key of a {@link Gathering}, and the value that the command sees in it. Until a large
 * value is fetched, that is a placeholder with one element.
 */
final class Operand {
  private static final SipHash ANY_HASH = new SipHash(0, 0);
  private static final byte[] ELEMENT = {'x'};

  final DatabaseKey key;
  final Description description;
  private final Execution execution;
  private @Nullable Supplier<Reply> fetched;
  private boolean isWhole;

  Operand(Execution execution, DatabaseKey key, Description description) {
    this.execution = execution;
    this.key = key;
    this.description = description;
    byte[] payload = description.payload();
    this.isWhole = payload != null;
    this.fetched = payload == null ? null : Execution.known(Reply.bulk(payload));
  }

  boolean isWhole() {
    return isWhole;
  }

  long size() {
    return description.size();
  }

  boolean hasMembers() {
    return description.is(DataType.SET) || description.is(DataType.SORTED_SET);
  }

  void fetchWhole() {
    if (!isWhole) {
      isWhole = true;
      fetched = execution.send(key.database(), ValueTransfer.fetchUncounted(key.key()));
    }
  }

  /** See {@link ValueTransfer#subset}. */
  void fetchSubset(long minSize, byte[] members) {
    fetched = execution.send(key.database(), ValueTransfer.subset(key.key(), minSize, members));
  }

  /** Keeps only whether it has the type of the value that replaces it, which an event reports. */
  void keepTypeRelativeTo(Operand source) {
    byte[] payload =
        description.type().equals(source.description.type())
            ? requireNonNull(source.payload())
            : placeholder(source.description.is(DataType.STRING) ? "list" : "string");
    isWhole = false;
    fetched = Execution.known(Reply.bulk(payload));
  }

  /** Waits for the value. Returns null for an empty subset, or an unlocked key that has changed. */
  byte @Nullable [] payload() {
    return fetched == null
        ? placeholder(description.type())
        : Workspace.Stored.of(key, fetched.get()).payload();
  }

  /** A hash stands for all types that no command computes from other keys. */
  private static byte[] placeholder(String type) {
    Value value =
        switch (type) {
          case "string" -> StringValue.of(ELEMENT);
          case "set" -> SetValue.ofIntegers(ANY_HASH, new long[1]);
          case "list" -> {
            ListValue list = ListValue.restoring(false);
            list.restore(ELEMENT);
            yield list;
          }
          case "zset" -> {
            SortedSetValue set = SortedSetValue.empty(ANY_HASH, false);
            set.restore(ELEMENT, 0);
            yield set;
          }
          default -> {
            HashValue hash = HashValue.restoring(ANY_HASH, false);
            hash.restore(ELEMENT, ELEMENT);
            yield hash;
          }
        };
    return TransferCodec.encode(value, Expirable.NEVER);
  }
}
