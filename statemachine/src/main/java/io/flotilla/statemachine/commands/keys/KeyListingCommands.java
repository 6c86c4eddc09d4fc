package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.AclCategory.DANGEROUS;
import static io.flotilla.statemachine.command.CommandSpec.read;

import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.keyspace.KeyVisitor;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * KEYS and RANDOMKEY for one shard. A node that leads several shards queries each and merges the
 * KEYS replies; for RANDOMKEY it picks a shard weighted by key count.
 */
final class KeyListingCommands {
  /** RANDOMKEY picks among this many adjacent keys, which is within about 20% of uniform. */
  private static final int RANDOM_CANDIDATES = 32;

  static List<CommandSpec> specs() {
    return List.of(
        read("KEYS pattern", KeyListingCommands::keys)
            .covers(Coverage.DATABASE, ReplyMerge.CONCATENATION)
            .summary("Lists the keys that match a glob pattern.")
            .complexity("O(N) for N keys in the shard")
            .categories(DANGEROUS)
            .tips("request_policy:all_shards", "nondeterministic_output_order"),
        read("RANDOMKEY", KeyListingCommands::randomkey)
            .covers(Coverage.DATABASE, ReplyMerge.RANDOM)
            .summary("Picks a key at random.")
            .complexity("O(1)")
            .tips(
                "request_policy:all_shards", "response_policy:special", "nondeterministic_output"));
  }

  private KeyListingCommands() {}

  private static Reply keys(ReadContext context, Arguments arguments) {
    Glob pattern = new Glob(arguments.at(1));
    Keyspace keyspace = context.keyspace();
    Meter meter = context.meter();
    meter.worked(keyspace.size() * Meter.ELEMENT_STEPS);
    ReplyElements keys = new ReplyElements(meter);
    for (int slot = keyspace.nextSlotWithKeys(0);
        slot < HashSlot.COUNT;
        slot = keyspace.nextSlotWithKeys(slot + 1)) {
      keyspace.visitSlot(
          slot,
          0,
          (key, type, expiresAtMillis) -> {
            if (pattern.isEverything() || pattern.matches(key, meter::work)) {
              keys.add(key);
            }
            return true;
          });
    }
    return Reply.array(keys.list());
  }

  /**
   * Picks a slot weighted by key count, a random hash within it, and one of the live keys that
   * follow. Feature level 1 takes the first of them, so a key that closely follows another is
   * rarely picked. That behavior must stay: the random numbers a transaction consumes are part of
   * its result.
   */
  private static Reply randomkey(ReadContext context, Arguments arguments) {
    Keyspace keyspace = context.keyspace();
    if (keyspace.size() == 0) {
      return Reply.NIL;
    }
    long skippedBefore = keyspace.expiredSkipped();
    int chosen = slotOfRank(keyspace, context.random().below(keyspace.size()));
    long hash = context.random().next();
    byte[] key =
        context.featureLevel() >= FeatureLevel.UNIFORM_RANDOMKEY
            ? oneOfNext(context, chosen, hash)
            : firstKey(keyspace, chosen, hash);
    for (int slot = chosen; key == null; ) { // only expired keys follow that position
      slot = keyspace.nextSlotWithKeys(slot + 1);
      if (slot == HashSlot.COUNT) {
        slot = keyspace.nextSlotWithKeys(0);
      }
      key = firstKey(keyspace, slot, 0);
      if (slot == chosen) {
        break; // wrapped around
      }
    }
    long visited = RANDOM_CANDIDATES + keyspace.expiredSkipped() - skippedBefore;
    context.meter().worked(2 * visited + Math.min(keyspace.size(), HashSlot.COUNT) / 2);
    return key == null ? Reply.NIL : Reply.bulk(key);
  }

  /** Picks one of the slot's keys following the hash, wrapping around at the end of the slot. */
  private static byte @Nullable [] oneOfNext(ReadContext context, int slot, long fromHash) {
    int limit = Math.min(RANDOM_CANDIDATES, context.keyspace().sizeOfSlot(slot));
    List<byte[]> found = new ArrayList<>(limit);
    KeyVisitor collector = (key, type, expiresAtMillis) -> found.add(key) && found.size() < limit;
    context.keyspace().visitSlot(slot, fromHash, collector);
    if (found.size() < limit) {
      context.keyspace().visitSlot(slot, 0, collector);
    }
    return found.isEmpty() ? null : found.get((int) context.random().below(found.size()));
  }

  private static byte @Nullable [] firstKey(Keyspace keyspace, int slot, long fromHash) {
    List<byte[]> found = new ArrayList<>(1);
    keyspace.visitSlot(
        slot,
        fromHash,
        (key, type, expiresAtMillis) -> {
          found.add(key);
          return false;
        });
    return found.isEmpty() ? null : found.get(0);
  }

  private static int slotOfRank(Keyspace keyspace, long rank) {
    long remaining = rank;
    int slot = keyspace.nextSlotWithKeys(0);
    while (remaining >= keyspace.sizeOfSlot(slot)) {
      remaining -= keyspace.sizeOfSlot(slot);
      slot = keyspace.nextSlotWithKeys(slot + 1);
    }
    return slot;
  }
}
