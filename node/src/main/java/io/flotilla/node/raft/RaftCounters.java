package io.flotilla.node.raft;

import io.flotilla.node.metrics.DurationHistogram;
import java.util.concurrent.atomic.LongAdder;

/**
 * Counters for all Raft groups of a node since the process started; read by {@code node.metrics}.
 *
 * <p>Most are plain adders: cheap to increment from any thread, exact when idle, and monotonic
 * except for the in-flight gauges.
 */
public final class RaftCounters {
  /** Entries applied by state machines. */
  public final LongAdder entriesApplied = new LongAdder();

  /** Raft-internal entries that state machines advanced past. */
  public final LongAdder entriesPassed = new LongAdder();

  /** Bytes of the applied entries. */
  public final LongAdder bytesApplied = new LongAdder();

  /** What bulk loads have added to the data. */
  public final LongAdder bytesLoaded = new LongAdder();

  /** Entries applied by the thread that delivered them, without a context switch. */
  public final LongAdder appliedWithoutHandOff = new LongAdder();

  /** Entries proposed by this node. */
  public final LongAdder proposals = new LongAdder();

  /** Proposals whose outcome has not been reported yet. */
  public final LongAdder proposalsInFlight = new LongAdder();

  /** Proposals that were rejected and definitely not applied. */
  public final LongAdder proposalsRejected = new LongAdder();

  /** Proposals reported as having an unknown outcome. */
  public final LongAdder proposalsUnknown = new LongAdder();

  /** Times that a replica of this node became leader. */
  public final LongAdder elections = new LongAdder();

  /** Times that a replica of this node lost leadership. */
  public final LongAdder leadershipsLost = new LongAdder();

  /** Times that the watchdog made a leader step down. */
  public final LongAdder watchdogStepDowns = new LongAdder();

  /** Leaderships that a replica has yielded because it had a backlog or waited for memory. */
  public final LongAdder backlogYields = new LongAdder();

  /** Log fsync latencies. */
  public final DurationHistogram fsyncs = new DurationHistogram();

  /** Time spent closing a log segment, or creating one. */
  public final DurationHistogram logRolls = new DurationHistogram();

  /** Snapshots that are being written. */
  public final LongAdder snapshotsInProgress = new LongAdder();

  /** How long the last snapshot took to write; -1 before the first. */
  public volatile long lastSnapshotMillis = -1;

  /** Whether the last snapshot attempt failed. */
  public volatile boolean lastSnapshotFailed;

  /** Snapshots written here. */
  public final LongAdder snapshotsTaken = new LongAdder();

  /** Snapshots that could not be written. */
  public final LongAdder snapshotsFailed = new LongAdder();

  /** Snapshots received from a leader and loaded. */
  public final LongAdder snapshotsInstalled = new LongAdder();

  /** Leadership transfers started by the balancer. */
  public final LongAdder balancingTransfers = new LongAdder();

  /** Loop tasks that threw. */
  public final LongAdder loopTaskFailures = new LongAdder();
}
