package io.flotilla.statemachine.datatypes;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Trims a stream entry by entry, for trims that may have to keep some of the oldest entries. */
public final class StreamTrimmer {
  /** Decides about each entry that the trim would remove, in ascending order. */
  public interface Filter {
    /** The decision about an entry. */
    enum Verdict {
      REMOVE,
      KEEP,
      /** Keeps this entry and all later ones. */
      STOP
    }

    /** Decides about the entry with this ID. It must not change the stream's entries. */
    Verdict visit(StreamId id);
  }

  /** Adjacent entries of a block; the offset is relative to the block's start. */
  private record Run(int offset, int length, int count) {}

  private final StreamValue stream;
  private final long length;
  private final @Nullable StreamId minId;
  private final Filter filter;
  private boolean hasKept;

  /**
   * Prepares a trim.
   *
   * @param length the number of entries at which it ends
   * @param minId the ID at which it ends, if any
   */
  public StreamTrimmer(StreamValue stream, long length, @Nullable StreamId minId, Filter filter) {
    this.stream = stream;
    this.length = length;
    this.minId = minId;
    this.filter = filter;
  }

  /**
   * Trims the stream and returns the number of entries removed.
   *
   * @param limit the trim ends before a block that could take it over this number; 0 for no limit
   */
  public long run(long limit) {
    long before = stream.size();
    int position = stream.blocks.first();
    while (position != LeafSequence.NONE) {
      Leaf block = stream.blocks.leaf(position);
      if (limit > 0 && before - stream.size() + block.count > limit) {
        break;
      }
      int next = stream.blocks.next(position);
      StreamId nextId = next == LeafSequence.NONE ? null : StreamBlock.id(stream.blocks.leaf(next));
      // as in Redis, entries kept in the block that reaches the length are not made up for
      boolean reachesLength = stream.size() - block.count < length;
      if (!trimBlock(position) || reachesLength || nextId == null) {
        break;
      }
      position = stream.floor(nextId); // removing a block moves the others
    }
    return before - stream.size();
  }

  /** Returns whether the trim continues with the next block. */
  private boolean trimBlock(int position) {
    Leaf block = stream.blocks.leaf(position);
    StreamBlock.Cursor cursor = new StreamBlock.Cursor(block);
    List<Run> runs = new ArrayList<>();
    long remaining = stream.size();
    boolean ended = false;
    while (!ended && cursor.next()) {
      boolean reached = remaining <= length || (minId != null && cursor.compareTo(minId) >= 0);
      Filter.Verdict verdict = reached ? Filter.Verdict.STOP : filter.visit(cursor.id());
      ended = verdict == Filter.Verdict.STOP;
      hasKept |= verdict == Filter.Verdict.KEEP;
      if (verdict == Filter.Verdict.REMOVE) {
        StreamListener listener = stream.listener();
        if (hasKept && listener != null) {
          listener.trimmedAfterGap(cursor.id());
        }
        remaining--;
        add(runs, cursor.at - block.start, cursor.end() - cursor.at);
      }
    }
    for (Run run : runs.reversed()) {
      stream.remove(position, run.offset, run.length, run.count);
    }
    return !ended;
  }

  private static void add(List<Run> runs, int offset, int bytes) {
    if (!runs.isEmpty() && runs.getLast().offset + runs.getLast().length == offset) {
      Run last = runs.removeLast();
      runs.add(new Run(last.offset, last.length + bytes, last.count + 1));
    } else {
      runs.add(new Run(offset, bytes, 1));
    }
  }
}
