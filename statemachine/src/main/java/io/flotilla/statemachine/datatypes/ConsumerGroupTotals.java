package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import org.jspecify.annotations.Nullable;

/** Running sums over the consumer groups of one stream, so that no write has to visit them all. */
final class ConsumerGroupTotals {
  /** The groups' part of {@link Value#footprint}. */
  long footprint;

  /** The groups' part of {@link Value#tallyHeap}. */
  final HeapTally heap = new HeapTally();

  /** The groups' part of {@link Value#bytesUpTo}. */
  long bytes;

  /** The groups' part of {@link Value#weight}. */
  long weight;

  /** The number of pending entries without an owner. */
  long released;

  /** The stream's listener, which its groups share. */
  @Nullable StreamListener listener;
}
