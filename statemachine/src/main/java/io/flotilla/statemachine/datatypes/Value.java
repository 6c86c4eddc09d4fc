package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Value of a key: one of Redis's data types as a plain data structure.
 *
 * <p>A value has no reference to its key or expiration time. It is mutable and confined to one
 * thread. No order depends on a hash table's history: clients, scripts and snapshots see insertion
 * order or a canonical order, so a replica restored from a snapshot behaves like one that replayed
 * the log.
 */
public sealed interface Value
    permits StringValue, HashValue, ListValue, SetValue, SortedSetValue, StreamValue, ModuleValue {
  /** The type, as {@code TYPE} names it. */
  DataType<?> type();

  /** Whether it is empty, so that the key must be deleted. Never true for a string or a stream. */
  boolean isEmpty();

  /**
   * An independent copy, which may be handed to another thread. What the two values share is never
   * modified again. See {@link CopyCosts}.
   */
  Value copy();

  /**
   * A copy for trying out writes, which is cheap even for a long string. It may be used only on
   * this value's thread, and only until this value changes.
   */
  default Value draft() {
    return copy();
  }

  /**
   * Saves the current content. A value has at most one checkpoint at a time.
   *
   * @param onCopy receives the size of each part that a write copies for the checkpoint, which
   *     differs between replicas. It may end the checkpoint
   */
  default Checkpoint checkpoint(LongConsumer onCopy) {
    Checkpoint saved = new Checkpoint.OfCopy(this, copy());
    reportCopies(onCopy);
    return saved;
  }

  /** Sets the listener for the sizes of the shared parts that writes copy; null for none. */
  default void reportCopies(@Nullable LongConsumer listener) {}

  /**
   * The bytes that writes to this object have copied from the shared pages of a filter or sketch,
   * or from the original of a string's draft. It differs between replicas.
   */
  default long copiedPageBytes() {
    return 0;
  }

  /** The Redis encoding name that {@code OBJECT ENCODING} returns. */
  String encoding();

  /** The number of elements in a full traversal: the cost of deleting, copying or encoding it. */
  long weight();

  /**
   * The bytes of its elements, or any number above the limit if they exceed it. Fast for any value.
   */
  long bytesUpTo(long limit);

  /**
   * The counted size, which maxmemory and budgets limit. Called on every change, so it reads no
   * elements. Computed from the content rather than array capacities, so all replicas agree.
   */
  long footprint();

  /**
   * Adds at least the heap that it takes in its current layout, as if it shared nothing. Called on
   * every change, so it reads no elements.
   */
  void tallyHeap(HeapTally tally);

  /** Emits all elements in order. A string is one element. */
  void emit(ElementVisitor visitor);

  /** Captures the current elements in chunks. Later changes do not affect the capture. */
  ElementChunks capture();
}
