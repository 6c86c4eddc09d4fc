package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.commands.keys.ScanCommand;
import io.flotilla.statemachine.commands.keys.ScanCursor;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Evaluates one KEYS, SCAN, DBSIZE or RANDOMKEY on this shard's part of a database, as a
 * transaction's earlier writes have left it. The transaction has locked the database, so all of its
 * scratch keys belong to that transaction.
 */
final class TransactionListing {
  /** After this many draws of keys that were copied, RANDOMKEY takes the first one that was not. */
  private static final int MAX_DRAWS = 16;

  /** Runs a read within the transaction's limits, or throws a {@link CommandException}. */
  @FunctionalInterface
  interface Reader {
    Reply read(ReadContext context, Command command, Operation.Call call);
  }

  private final Operation.Call call;
  private final ReadContext onReal;
  private final ReadContext onCopies;
  private final Keyspace real;
  private final Keyspace copies;
  private final Set<DatabaseKey> copied;
  private final boolean isFlushed;
  private final Reader reader;

  /** The work apart from that of the reads. */
  long steps;

  TransactionListing(
      Operation.Call call,
      ReadContext onReal,
      ReadContext onCopies,
      Set<DatabaseKey> copied,
      boolean isFlushed,
      Reader reader) {
    this.call = call;
    this.onReal = onReal;
    this.onCopies = onCopies;
    this.real = onReal.databases().at(call.database());
    this.copies = onCopies.databases().at(call.database());
    this.copied = copied;
    this.isFlushed = isFlushed;
    this.reader = reader;
  }

  /** Whether a call on a database has reached the right shard, if it concerns only one. */
  static boolean isServed(ShardState state, Command command, Operation.Call call) {
    if (call.database() != Databases.FIRST) {
      return state.ownership.owns(Databases.anchorSlot(call.database()));
    }
    return !command.fullName().equals("scan")
        || state.ownership.owns(ScanCursor.at(new Arguments(call.argv()), 1).slot());
  }

  /** Whether the reply may be different at a later time. */
  boolean dependsOnTime() {
    return !isFlushed && real.firstExpiresAtMillis() != Expirable.NEVER;
  }

  Reply run(Command command, SlotSet served) {
    try {
      return switch (command.fullName()) {
        case "dbsize" -> Reply.integer(size());
        case "randomkey" -> randomKey(command);
        case "scan" -> scan(served);
        default ->
            Reply.array(
                merge(
                        isFlushed ? Reply.EMPTY_ARRAY : reader.read(onReal, command, call),
                        reader.read(onCopies, command, call))
                    .toList());
      };
    } catch (CommandException overLimit) {
      return overLimit.reply();
    }
  }

  private long size() {
    steps += (1L + copied.size()) * Meter.ELEMENT_STEPS;
    long replaced =
        copied.stream()
            .filter(
                key -> key.database() == call.database() && real.lastPossibleChange(key.key()) >= 0)
            .count();
    return copies.size() + (isFlushed ? 0 : real.size() - replaced);
  }

  private Stream<Reply> merge(Reply ofReal, Reply ofCopies) {
    return Stream.concat(
        elements(ofReal).stream().filter(key -> !isCopied(bytes(key))),
        elements(ofCopies).stream());
  }

  private boolean isCopied(byte[] key) {
    return copied.contains(new DatabaseKey(call.database(), key));
  }

  private Reply randomKey(Command command) {
    DeterministicRandom random = new DeterministicRandom(call.randomSeed());
    long size = size();
    if (size > 0 && random.below(size) >= copies.size()) {
      for (int i = 0; i < MAX_DRAWS; i++) {
        if (draw(onReal, command, random) instanceof Reply.Bulk key && !isCopied(key.bytes())) {
          return key;
        }
      }
      if (firstUncopiedKey() instanceof Reply.Bulk key) {
        return key;
      }
    }
    return draw(onCopies, command, random);
  }

  private Reply draw(ReadContext context, Command command, DeterministicRandom random) {
    return reader.read(
        context,
        command,
        new Operation.Call(call.database(), random.next(), call.inScript(), call.argv(), null));
  }

  private Reply firstUncopiedKey() {
    List<byte[]> found = new ArrayList<>(1);
    for (int slot = real.nextSlotWithKeys(0);
        slot < HashSlot.COUNT && found.isEmpty();
        slot = real.nextSlotWithKeys(slot + 1)) {
      real.visitSlot(
          slot,
          0,
          (key, type, expiresAtMillis) -> {
            if (!isCopied(key)) {
              found.add(key);
            }
            return found.isEmpty();
          });
    }
    return found.isEmpty() ? Reply.NIL : Reply.bulk(found.getFirst());
  }

  /**
   * Scans the shard's consecutive slots from the cursor on. Returns the cursor, the keys, and the
   * part of COUNT that is left for the next shard.
   */
  private Reply scan(SlotSet served) {
    Arguments arguments = new Arguments(call.argv());
    int first = ScanCursor.at(arguments, 1).slot();
    int end = call.database() == Databases.FIRST ? served.nextAbsent(first) : HashSlot.COUNT;
    Command scan = ScanCommand.within(first, end - 1);
    List<? extends Reply> ofCopies = elements(reader.read(onCopies, scan, call));
    List<? extends Reply> ofReal =
        isFlushed
            ? List.of(Reply.bulk("0"), Reply.EMPTY_ARRAY)
            : elements(reader.read(onReal, scan, call));
    long next = Math.min(endOf(ofReal), endOf(ofCopies));
    boolean isComplete = next == Long.MAX_VALUE;
    return Reply.array(
        Reply.bulk(Long.toString(isComplete ? ScanCursor.of(end).number() : next)),
        Reply.array(
            merge(ofReal.getLast(), ofCopies.getLast())
                .filter(key -> positionOf(bytes(key)) < next)
                .toList()),
        Reply.integer(
            isComplete && end < HashSlot.COUNT
                ? ScanCommand.count(onReal, arguments) - keysInRange(first, end)
                : 0));
  }

  private long keysInRange(int first, int end) {
    long keys = 0;
    for (int slot = first; slot < end; slot++) {
      keys += Math.max(copies.sizeOfSlot(slot), isFlushed ? 0 : real.sizeOfSlot(slot));
    }
    steps += end - first;
    return keys;
  }

  private long positionOf(byte[] key) {
    return ScanCursor.before(real.slotOf(key), real.hashOf(key)).number();
  }

  private static long endOf(List<? extends Reply> page) {
    long cursor = Long.parseLong(Ascii.text(bytes(page.getFirst())));
    return cursor == 0 ? Long.MAX_VALUE : cursor;
  }

  private static List<? extends Reply> elements(Reply array) {
    return ((Reply.Array) array).elements();
  }

  private static byte[] bytes(Reply bulk) {
    return ((Reply.Bulk) bulk).bytes();
  }
}
