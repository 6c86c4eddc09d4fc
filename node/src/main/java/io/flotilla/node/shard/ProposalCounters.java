package io.flotilla.node.shard;

import io.flotilla.node.metrics.DurationHistogram;
import java.util.concurrent.atomic.LongAdder;

/** Metrics for this node's shards since startup. All values increase monotonically. Thread-safe. */
public final class ProposalCounters {
  private final LongAdder batches = new LongAdder();
  private final LongAdder batchedCommands = new LongAdder();
  private final LongAdder batchedBytes = new LongAdder();
  private final LongAdder unknownOutcomes = new LongAdder();
  private final LongAdder overloads = new LongAdder();
  private final LongAdder rounds = new LongAdder();
  private final LongAdder framesSent = new LongAdder();
  private final LongAdder readsConfirmed = new LongAdder();
  private final LongAdder readsConfirmedByOrigin = new LongAdder();
  private final LongAdder readsUnconfirmed = new LongAdder();
  private final LongAdder readsBehindTime = new LongAdder();
  private final LongAdder sweptKeys = new LongAdder();
  private final LongAdder evictedKeys = new LongAdder();

  private final DurationHistogram batchingTime = new DurationHistogram();
  private final DurationHistogram replicationTime = new DurationHistogram();
  private final DurationHistogram readIndexTime = new DurationHistogram();
  private final DurationHistogram sweeps = new DurationHistogram();
  private final DurationHistogram evictions = new DurationHistogram();
  private final DurationHistogram snapshotSteps = new DurationHistogram();

  /** Time that a shard spent on one step of a snapshot. */
  public DurationHistogram snapshotSteps() {
    return snapshotSteps;
  }

  /** Time that a state machine spent applying an entry that removes expired keys. */
  public DurationHistogram sweeps() {
    return sweeps;
  }

  /** Time that a shard spent choosing keys to evict, or removing them. */
  public DurationHistogram evictions() {
    return evictions;
  }

  /**
   * Time from the arrival of an entry's first command at its shard until the entry is submitted to
   * the log.
   */
  public DurationHistogram batchingTime() {
    return batchingTime;
  }

  /**
   * Time from submitting an entry to the log until it is applied locally and its replies are known.
   */
  public DurationHistogram replicationTime() {
    return replicationTime;
  }

  /** Time from the start of a ReadIndex round until a group's reads are confirmed. */
  public DurationHistogram readIndexTime() {
    return readIndexTime;
  }

  void batch(int commands, int bytes) {
    batches.increment();
    batchedCommands.add(commands);
    batchedBytes.add(bytes);
  }

  void unknown(int commands) {
    unknownOutcomes.add(commands);
  }

  void overloaded(int commands) {
    overloads.add(commands);
  }

  void round() {
    rounds.increment();
  }

  void frameSent() {
    framesSent.increment();
  }

  void confirmed(int reads) {
    readsConfirmed.add(reads);
  }

  void confirmedByOrigin(int reads) {
    confirmed(reads);
    readsConfirmedByOrigin.add(reads);
  }

  void unconfirmed(int reads) {
    readsUnconfirmed.add(reads);
  }

  void behindTime(int reads) {
    readsBehindTime.add(reads);
  }

  void evicted(long keys) {
    evictedKeys.add(keys);
  }

  void swept(int keys) {
    sweptKeys.add(keys);
  }

  /** Entries proposed for clients. */
  public long batches() {
    return batches.sum();
  }

  /** Commands and piggybacked reads in client entries. */
  public long batchedCommands() {
    return batchedCommands.sum();
  }

  /** Log bytes of client entries. */
  public long batchedBytes() {
    return batchedBytes.sum();
  }

  /** Commands that failed with an unknown outcome. */
  public long unknownOutcomes() {
    return unknownOutcomes.sum();
  }

  /** Requests rejected because a queue was full. */
  public long overloads() {
    return overloads.sum();
  }

  /** ReadIndex rounds started. */
  public long rounds() {
    return rounds.sum();
  }

  /** Term check frames sent, including retransmissions. */
  public long framesSent() {
    return framesSent.sum();
  }

  /** Reads confirmed by a round or by their origin's term. */
  public long readsConfirmed() {
    return readsConfirmed.sum();
  }

  /** Forwarded reads that needed no round. */
  public long readsConfirmedByOrigin() {
    return readsConfirmedByOrigin.sum();
  }

  /** Reads that no round confirmed, or whose read index was not applied in time. */
  public long readsUnconfirmed() {
    return readsUnconfirmed.sum();
  }

  /** Reads that had to wait for a time entry. */
  public long readsBehindTime() {
    return readsBehindTime.sum();
  }

  /** Keys that were evicted from shards while this node led them. */
  public long evictedKeys() {
    return evictedKeys.sum();
  }

  /** Keys listed in sweep entries. */
  public long sweptKeys() {
    return sweptKeys.sum();
  }
}
