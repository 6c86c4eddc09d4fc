package io.flotilla.node.backup;

import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.nodes.CutRequest;
import java.util.List;

/**
 * The keys of a snapshot that go into a file.
 *
 * @param slots empty for all slots
 * @param keepsExpired whether expired keys and fields are included. A Redis replica needs them,
 *     because a transaction that began before they expired may still change them
 * @param forValkey whether hashes with TTLs have the form that Valkey reads
 */
public record KeySelection(List<SlotRange> slots, boolean keepsExpired, boolean forValkey) {

  /** The keys that clients can see. */
  public static final KeySelection VISIBLE = of(List.of());

  /** Those among them in these slots. */
  public static KeySelection of(List<SlotRange> slots) {
    return new KeySelection(slots, false, false);
  }

  public static KeySelection of(CutRequest request) {
    return new KeySelection(
        request.getSlotsList(), request.getKeepsExpired(), request.getForValkey());
  }
}
