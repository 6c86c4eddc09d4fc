package io.flotilla.statemachine.archive;

import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transactions.StepCodec;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * Finds a consistent cut: a last index for each shard, such that no entry up to it depends on an
 * entry beyond another shard's.
 *
 * <pre>
 *   entry                            comes after
 *   DECIDE                           every LOCK
 *   COMMIT                           DECIDE
 *   FORGET                           every COMMIT
 *   destination's committed FINISH   FREEZE
 *   source's committed FINISH        destination's FINISH
 * </pre>
 *
 * <p>It starts from a consistent base, and is given the entries after it. A duplicate or refused
 * step counts like any other, which shortens the cut no further than {@link Dependencies} allows.
 * Time and memory are linear in the number of dependencies, at a few bytes each.
 */
public final class CutFinder {
  /** The end of a shard of which nothing is included. */
  private static final long BEFORE_FIRST_ENTRY = -1;

  private final Predicate<ShardId> removedBeforeBase;

  /** For each shard, what each other shard's log needs of it. */
  private final Map<ShardId, Map<ShardId, RisingDependencies>> dependents = new TreeMap<>();

  /**
   * Creates an instance without entries.
   *
   * @param removedBeforeBase whether the base's metadata lists a shard as removed; the base then
   *     reflects its whole log, to which late copies of steps can still refer
   */
  public CutFinder(Predicate<ShardId> removedBeforeBase) {
    this.removedBeforeBase = removedBeforeBase;
  }

  /** Returns what an entry comes after. It needs no earlier entry, even for a chunked step. */
  public static Dependencies dependenciesOf(LogEntry entry) {
    if (entry instanceof LogEntry.Move move) {
      return Dependencies.fromProto(move.step().getFinish().getAfterList());
    }
    Dependencies all = Dependencies.NONE;
    if (entry instanceof LogEntry.Batch batch) {
      for (BatchItem item : batch.items()) {
        all = all.and(StepCodec.dependenciesOf(item));
      }
    }
    return all;
  }

  /** Adds an applied entry after the base. A shard's entries must be added in ascending order. */
  public void add(ShardId shard, long index, LogEntry entry) {
    add(shard, index, dependenciesOf(entry));
  }

  /** The same for an entry whose dependencies are known. */
  public void add(ShardId shard, long index, Dependencies after) {
    after
        .indexes()
        .forEach((needed, neededIndex) -> {
          if (!removedBeforeBase.test(needed)) {
            dependents
                .computeIfAbsent(needed, first -> new TreeMap<>())
                .computeIfAbsent(shard, first -> new RisingDependencies())
                .add(index, neededIndex);
          }
        });
  }

  /**
   * Returns the latest consistent cut within these ends. It is never before the base. May be called
   * repeatedly.
   *
   * @param proposedEnds the last index to include of each shard, at least that of its base; all
   *     entries up to it must have been added; a shard that is left out contributes nothing
   * @return the last index of each of those shards
   */
  public SortedMap<ShardId, Long> shorten(Map<ShardId, Long> proposedEnds) {
    SortedMap<ShardId, Long> ends = new TreeMap<>(proposedEnds);
    Map<ShardId, List<Dependent>> remaining = cursors(proposedEnds);
    SequencedSet<ShardId> unchecked = new LinkedHashSet<>(remaining.keySet());
    while (!unchecked.isEmpty()) {
      ShardId needed = unchecked.removeFirst();
      long available = ends.getOrDefault(needed, BEFORE_FIRST_ENTRY);
      for (Dependent each : remaining.getOrDefault(needed, List.of())) {
        long limit = each.cursor.lastIndexWithin(available);
        if (limit < ends.getOrDefault(each.shard, BEFORE_FIRST_ENTRY)) {
          ends.put(each.shard, limit);
          unchecked.add(each.shard);
        }
      }
    }
    return ends;
  }

  private record Dependent(ShardId shard, RisingDependencies.Cursor cursor) {}

  private Map<ShardId, List<Dependent>> cursors(Map<ShardId, Long> included) {
    Map<ShardId, List<Dependent>> cursors = new TreeMap<>();
    dependents.forEach((needed, byShard) ->
        byShard.forEach((shard, dependencies) -> {
          if (included.containsKey(shard)) {
            cursors
                .computeIfAbsent(needed, first -> new ArrayList<>())
                .add(new Dependent(shard, dependencies.new Cursor()));
          }
        }));
    return cursors;
  }
}
