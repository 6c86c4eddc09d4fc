package io.flotilla.statemachine.rdb;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.StreamEntry;
import io.flotilla.statemachine.datatypes.StreamId;

/** Builds the {@link DumpPayload} of a stream that has some of another's entries and no groups. */
public final class StreamPayloadBuilder {
  /** Enough for everything in a payload except its nodes. */
  private static final int FRAME_BYTES = 64;

  private final ByteSink written = new ByteSink(1024);
  private final StreamNodeWriter nodes = new StreamNodeWriter(new RdbWriter(written), true);
  private long entries;
  private StreamId lastId = StreamId.MIN;

  /** Adds an entry, whose ID must be greater than those before it. */
  public void add(StreamEntry entry) {
    nodes.add(entry);
    entries++;
    lastId = entry.id();
  }

  /** Whether no entry has been added. */
  public boolean isEmpty() {
    return entries == 0;
  }

  /** The approximate size of the payload. */
  public int bytes() {
    return written.size() + nodes.pendingBytes();
  }

  /** Returns the payload. The builder cannot be used afterward. */
  public byte[] build() {
    long nodeCount = nodes.finish();
    ByteSink payload = new ByteSink(written.size() + FRAME_BYTES).u8(RdbType.STREAM);
    RdbWriter writer = new RdbWriter(payload);
    writer.length(nodeCount);
    writer.raw(written);
    writer.length(entries);
    writer.id(lastId);
    writer.length(0); // consumer groups
    return DumpPayload.withFooter(payload);
  }
}
