package io.flotilla.node.archive;

import java.util.concurrent.atomic.LongAdder;

/** What this node has done for the archive since it started. Thread-safe. */
public final class ArchiveCounters {
  public final LongAdder uploadedBytes = new LongAdder();
  public final LongAdder failures = new LongAdder();
  public final LongAdder bases = new LongAdder();
  public final LongAdder gaps = new LongAdder();
}
