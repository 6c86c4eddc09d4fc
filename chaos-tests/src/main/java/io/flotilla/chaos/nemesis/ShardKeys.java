package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.ledger.SlotClient;
import io.flotilla.proto.admin.ShardStatus;
import java.util.concurrent.atomic.AtomicLong;

/** Generates keys for the writes that faults and checks issue themselves. */
final class ShardKeys {
  private static final AtomicLong numbers = new AtomicLong();

  private ShardKeys() {}

  /** An unused key in some slot of the shard, which must have slots. */
  static String next(ShardStatus shard) {
    while (true) {
      String key = "nemesis:" + numbers.incrementAndGet();
      int slot = SlotClient.slotOf(key);
      if (shard.getSlotsList().stream()
          .anyMatch(range -> range.getFirst() <= slot && slot <= range.getLast())) {
        return key;
      }
    }
  }
}
