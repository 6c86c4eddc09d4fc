package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.AclCategory.DANGEROUS;
import static io.flotilla.statemachine.command.Row.read;

import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.keyspace.KeyView;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * KEYS and RANDOMKEY: of this shard's keys. A node that leads several shards asks each and joins
 * the answers of KEYS; for RANDOMKEY it draws the shard by its number of keys.
 */
final class Listings {
  /** RANDOMKEY draws among so many neighbours: a key's chance is then within some 20 % of even. */
  private static final int RANDOM_CANDIDATES = 32;

  static List<Row> rows() {
    return List.of(
        read("KEYS pattern", Listings::keys)
            .summary("Returns all keys that match a pattern.")
            .complexity("O(N) for N keys of the shard")
            .categories(DANGEROUS)
            .tips("request_policy:all_shards", "nondeterministic_output_order"),
        read("RANDOMKEY", Listings::randomkey)
            .summary("Returns a key by chance.")
            .complexity("O(1)")
            .tips(
                "request_policy:all_shards", "response_policy:special", "nondeterministic_output"));
  }

  private Listings() {}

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
          (key, value, deadline) -> {
            if (pattern.isEverything() || pattern.matches(key, meter::work)) {
              keys.add(key);
            }
            return true;
          });
    }
    return Reply.array(keys.list());
  }

  /**
   * A slot by its share of the keys, a hash within it by chance, and one of the live keys that
   * follow. At level 1 it is the first of them, so that a key close behind another is hardly ever
   * drawn; the dice that a transaction uses are part of its result.
   */
  private static Reply randomkey(ReadContext context, Arguments arguments) {
    Keyspace keyspace = context.keyspace();
    if (keyspace.size() == 0) {
      return Reply.NIL;
    }
    long skippedBefore = keyspace.expiredSkipped();
    int chosen = slotOfRank(keyspace, context.dice().below(keyspace.size()));
    long hash = context.dice().next();
    byte[] key =
        context.featureLevel() > FeatureLevel.FIRST
            ? oneOfNext(context, chosen, hash)
            : firstKey(keyspace, chosen, hash);
    for (int slot = chosen; key == null; ) { // there are only expired ones behind that place
      slot = keyspace.nextSlotWithKeys(slot + 1);
      if (slot == HashSlot.COUNT) {
        slot = keyspace.nextSlotWithKeys(0);
      }
      key = firstKey(keyspace, slot, 0);
      if (slot == chosen) {
        break; // once around
      }
    }
    long passed = RANDOM_CANDIDATES + keyspace.expiredSkipped() - skippedBefore;
    context.meter().worked(2 * passed + Math.min(keyspace.size(), HashSlot.COUNT) / 2);
    return key == null ? Reply.NIL : Reply.bulk(key);
  }

  /** One of the slot's next keys from the hash on, going round at its end. */
  private static byte @Nullable [] oneOfNext(ReadContext context, int slot, long fromHash) {
    int wanted = Math.min(RANDOM_CANDIDATES, context.keyspace().sizeOfSlot(slot));
    List<byte[]> found = new ArrayList<>(wanted);
    KeyView gather = (key, value, deadline) -> found.add(key) && found.size() < wanted;
    context.keyspace().visitSlot(slot, fromHash, gather);
    if (found.size() < wanted) {
      context.keyspace().visitSlot(slot, 0, gather);
    }
    return found.isEmpty() ? null : found.get((int) context.dice().below(found.size()));
  }

  private static byte @Nullable [] firstKey(Keyspace keyspace, int slot, long fromHash) {
    List<byte[]> found = new ArrayList<>(1);
    keyspace.visitSlot(
        slot,
        fromHash,
        (key, value, deadline) -> {
          found.add(key);
          return false;
        });
    return found.isEmpty() ? null : found.get(0);
  }

  private static int slotOfRank(Keyspace keyspace, long rank) {
    long left = rank;
    int slot = keyspace.nextSlotWithKeys(0);
    while (left >= keyspace.sizeOfSlot(slot)) {
      left -= keyspace.sizeOfSlot(slot);
      slot = keyspace.nextSlotWithKeys(slot + 1);
    }
    return slot;
  }
}
