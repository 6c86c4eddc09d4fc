package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Consecutive entries of a stream as replies. It only grows, so readers with different counts share
 * prefixes of one array.
 */
public final class StreamEntryRun {
  /** Identifies the run within one {@link SharedStreamReplies}. */
  final int number;

  private final List<StreamId> ids = new ArrayList<>();
  private Reply[] entries = new Reply[2];

  /** A run that is not shared. */
  public StreamEntryRun() {
    this(0);
  }

  StreamEntryRun(int number) {
    this.number = number;
  }

  /** The number of entries. */
  public int size() {
    return ids.size();
  }

  /** The id of the entry at this index. */
  public StreamId id(int index) {
    return ids.get(index);
  }

  /** Appends the stream's next entry. */
  public void add(StreamId id, Reply entry) {
    if (size() == entries.length) {
      entries = Arrays.copyOf(entries, size() + size() / 2);
    }
    entries[size()] = entry;
    ids.add(id);
  }

  /** Returns an array reply of the first entries. Later calls to {@link #add} do not affect it. */
  public Reply prefix(int count) {
    return Reply.array(Arrays.asList(entries).subList(0, count));
  }
}
