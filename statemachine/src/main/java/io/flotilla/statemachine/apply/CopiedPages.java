package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * Counts the pages that one request's writes to a scratch keyspace have copied from real filters,
 * sketches and long strings. Adding one short item can copy hundreds of KB, without growing the
 * value.
 */
final class CopiedPages {
  private boolean hasPagedValues;
  private long bytes;
  private long largestBytes;

  /** Returns a {@link Value#draft} of a real value, for the scratch keyspace. */
  Value copyOf(Value value) {
    hasPagedValues |= value instanceof ModuleValue module && module.pagedBytes() > 0;
    hasPagedValues |= value instanceof StringValue string && string.isChangedInPlace();
    return value.draft();
  }

  /** Runs a call on these keys of the scratch keyspace. */
  Reply count(Databases scratch, Supplier<List<DatabaseKey>> keysOfCall, Supplier<Reply> call) {
    if (!hasPagedValues) {
      return call.get();
    }
    Set<DatabaseKey> keys = new TreeSet<>(keysOfCall.get());
    long before = copiedBy(scratch, keys);
    Reply reply = call.get();
    bytes += Math.max(0, copiedBy(scratch, keys) - before);
    return reply;
  }

  private long copiedBy(Databases scratch, Set<DatabaseKey> keys) {
    long sum = 0;
    for (DatabaseKey key : keys) {
      Value value = scratch.at(key.database()).inspect(key.key());
      if (value != null) {
        sum += value.copiedPageBytes();
        largestBytes = Math.max(largestBytes, value.copiedPageBytes());
      }
    }
    return sum;
  }

  long bytes() {
    return bytes;
  }

  /** The part that needs no budget, because the node keeps space for a copy of one value. */
  long reservedBytes() {
    return Math.min(bytes, largestBytes);
  }
}
