package io.flotilla.statemachine.commands.keys;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The number of keys in a slot and their size in bytes, for CLUSTER SLOT-STATS. */
public record SlotUsage(int slot, long keys, long bytes) {
  /** The internal read that reports a shard's slots with keys; see {@link #decode}. */
  public static final Command QUERY = CommandSpec.read("SLOTUSAGE", SlotUsage::query).command();

  private static final int ENCODED_BYTES = 2 * Integer.BYTES + Long.BYTES;

  /** Runs {@link #QUERY}. */
  public static Reply query(ReadContext context, Arguments arguments) {
    Keyspace keyspace = context.keyspace();
    int maxSlots = (int) Math.min(keyspace.size(), HashSlot.COUNT);
    context.meter().work((long) maxSlots * Meter.ELEMENT_STEPS);
    ByteBuffer out = ByteBuffer.allocate(HashSlot.COUNT * ENCODED_BYTES);
    for (int slot = keyspace.nextSlotWithKeys(0);
        slot < HashSlot.COUNT;
        slot = keyspace.nextSlotWithKeys(slot + 1)) {
      out.putInt(slot).putInt(keyspace.sizeOfSlot(slot)).putLong(keyspace.bytesOfSlot(slot));
    }
    return Reply.bulk(Arrays.copyOf(out.array(), out.position()));
  }

  /** Parses the reply to {@link #QUERY}. */
  public static List<SlotUsage> decode(Reply.Bulk reply) {
    List<SlotUsage> slots = new ArrayList<>();
    ByteBuffer in = ByteBuffer.wrap(reply.bytes());
    while (in.hasRemaining()) {
      slots.add(new SlotUsage(in.getInt(), in.getInt(), in.getLong()));
    }
    return slots;
  }
}
