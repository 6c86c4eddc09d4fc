package io.flotilla.statemachine.changes;

import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamListener;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Collects what one command changes in a stream, and derives the records from its new state. */
final class StreamRecords implements StreamListener {

  private static final class GroupChanges {
    final StreamGroup group;
    final List<byte[]> consumers = new ArrayList<>();
    final List<StreamId> pending = new ArrayList<>();
    boolean moved;

    GroupChanges(StreamGroup group) {
      this.group = group;
    }
  }

  private final PendingRecords output;
  private final int database;
  private final byte[] key;
  private final StreamValue stream;
  private final long sizeBefore;

  /** The ID, fields and values of the new entry, if there is one. */
  private final List<Object> added = new ArrayList<>();

  private final List<StreamId> deleted = new ArrayList<>();
  private final SortedMap<byte[], GroupChanges> groups = new TreeMap<>(Arrays::compareUnsigned);
  private @Nullable StreamId lastTrimmedAfterGap;
  private List<Object> identity = List.of();
  private @Nullable StreamId identifiedId;

  StreamRecords(PendingRecords output, int database, byte[] key, StreamValue stream) {
    this.output = output;
    this.database = database;
    this.key = key;
    this.stream = stream;
    this.sizeBefore = stream.size();
  }

  void stopListening() {
    stream.listener(null);
  }

  @Override
  public void added(StreamId id, byte[][] fieldsAndValues) {
    added.add(id);
    added.addAll(Arrays.asList(fieldsAndValues));
  }

  @Override
  public void identified(byte[] producer, byte[] iid, StreamId id) {
    identity = List.of(producer, iid, id);
    identifiedId = id;
  }

  @Override
  public void deleted(StreamId id) {
    deleted.add(id);
  }

  @Override
  public void trimmedAfterGap(StreamId id) {
    lastTrimmedAfterGap = id;
  }

  @Override
  public void consumerAdded(StreamGroup group, byte[] name) {
    changesOf(group).consumers.add(name);
  }

  @Override
  public void pendingChanged(StreamGroup group, StreamId id) {
    changesOf(group).pending.add(id);
  }

  @Override
  public void positionChanged(StreamGroup group) {
    changesOf(group).moved = true;
  }

  private GroupChanges changesOf(StreamGroup group) {
    return groups.computeIfAbsent(group.name(), name -> new GroupChanges(group));
  }

  /** See {@link Propagation#STREAM}. Trims are exact, because a replica has other blocks. */
  void write() {
    output.addVariadic(database, deleted, "XDEL", key);
    boolean trimmed = stream.size() < sizeBefore - deleted.size() + (added.isEmpty() ? 0 : 1);
    if (lastTrimmedAfterGap != null) {
      output.addVariadic(database, added, "XADD", key);
      output.require(Requirement.REDIS_8_STREAMS);
      StreamId end = lastTrimmedAfterGap.next();
      output.add(
          database, "XTRIM", key, end == null ? "MAXLEN" : "MINID", end == null ? 0 : end, "ACKED");
    } else if (!trimmed) {
      output.addVariadic(database, added, "XADD", key);
    } else if (added.isEmpty()) {
      output.add(database, "XTRIM", key, "MAXLEN", stream.size());
    } else {
      output.addVariadic(database, added, "XADD", key, "MAXLEN", stream.size());
    }
    if (identifiedId != null && stream.contains(identifiedId)) {
      output.require(Requirement.REDIS_8_STREAMS);
      output.addVariadic(database, identity, "XIDMPRECORD", key);
    }
    groups.values().forEach(this::write);
  }

  private void write(GroupChanges changes) {
    StreamGroup group = changes.group;
    byte[] name = group.name();
    changes.consumers.forEach(
        consumer -> output.add(database, "XGROUP", "CREATECONSUMER", key, name, consumer));
    List<StreamId> acknowledged = new ArrayList<>();
    List<PendingEntry> run = new ArrayList<>();
    for (StreamId id : changes.pending) {
      PendingEntry entry = group.pending(id);
      if (entry == null) {
        acknowledged.add(id);
        continue;
      }
      if (!run.isEmpty() && !isSameDelivery(run.getFirst(), entry)) {
        claim(name, run);
      }
      run.add(entry);
    }
    if (!run.isEmpty()) {
      claim(name, run);
    }
    output.addVariadic(database, acknowledged, "XACK", key, name);
    if (changes.moved) {
      output.add(
          database,
          "XGROUP",
          "SETID",
          key,
          name,
          group.lastId(),
          "ENTRIESREAD",
          group.entriesRead());
    }
  }

  private static boolean isSameDelivery(PendingEntry one, PendingEntry other) {
    return one.deliveredMillis() == other.deliveredMillis()
        && one.deliveries() == other.deliveries()
        && Arrays.equals(one.consumerName(), other.consumerName());
  }

  /** Writes one XCLAIM for these entries, and empties the list. */
  private void claim(byte[] group, List<PendingEntry> run) {
    PendingEntry first = run.getFirst();
    List<Object> tail = new ArrayList<>();
    run.forEach(entry -> tail.add(entry.id()));
    tail.addAll(List.of("TIME", first.deliveredMillis(), "RETRYCOUNT", first.deliveries()));
    tail.addAll(List.of("FORCE", "JUSTID"));
    output.addVariadic(database, tail, "XCLAIM", key, group, first.consumerName(), 0);
    run.clear();
  }
}
