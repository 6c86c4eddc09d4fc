package io.flotilla.chaos.witness;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks every client request and reply against the committed log.
 *
 * <p>Each group's log is replayed through a model ({@link Replay}), which assigns every write a
 * position in a total order and computes every key's value at every position. The checker then
 * verifies that:
 *
 * <ul>
 *   <li>an acknowledged write is in the log exactly once, and the model gives the same reply as the
 *       product;
 *   <li>a failed write is not in the log, an indeterminate one is in it at most once, and the log
 *       has no write that no client sent;
 *   <li>every read matches some position that real-time order allows: after every read or write
 *       that completed before it was invoked, and before every operation invoked after it
 *       completed;
 *   <li>the position of every write respects real-time order too.
 * </ul>
 *
 * <p>TTLs are checked against the log's timestamps, so clock jumps do not matter. The check runs in
 * roughly linear time and covers every operation, but it trusts the log and does not replace the
 * history checkers.
 */
public final class CommittedLogChecker {
  private final Map<String, List<LogRecords.Entry>> committed;
  private final List<String> violations = new ArrayList<>();
  private final SlotLogs bySlots;
  private long matchedWrites;
  private long matchedReads;

  /**
   * @param committed the entries of each group, in log order
   */
  public CommittedLogChecker(Map<String, List<LogRecords.Entry>> committed) {
    this.committed = committed;
    this.bySlots = new SlotLogs(committed);
    committed.forEach((group, entries) -> {
      long next = -1;
      for (LogRecords.Entry entry : entries) {
        if (next >= 0 && entry.index() != next) {
          violations.add(
              "the archived log of group "
                  + group
                  + " is missing entries "
                  + next
                  + " to "
                  + (entry.index() - 1)
                  + " and cannot be used for checking");
        }
        next = entry.index() + 1;
      }
    });
  }

  /** Returns the total number of entries. */
  public long entries() {
    return committed.values().stream().mapToLong(List::size).sum();
  }

  /** Summarizes how many writes and reads were matched to a log position. */
  public String summary() {
    return matchedWrites
        + " writes and "
        + matchedReads
        + " reads matched against "
        + entries()
        + " committed log entries";
  }

  /** All writes with the same command text. */
  private static final class SameWrites {
    private final List<RecordedRequest> acknowledged = new ArrayList<>(1);
    private int unknown;
    private int failed;
    private @Nullable RecordedRequest last;

    private int count() {
      return acknowledged.size() + unknown + failed;
    }
  }

  /** A request and its log position; for a read, the earliest position that matches. */
  private record Positioned(RecordedRequest request, long at) {}

  /** The state of one group's check. */
  private static final class GroupCheck {
    private final Replay replay;
    private final List<Positioned> writes = new ArrayList<>();
    private final List<RecordedRequest> reads = new ArrayList<>();

    private GroupCheck(Replay replay) {
      this.replay = replay;
    }
  }

  /** Returns all violations. */
  public List<String> check(List<RecordedRequest> all) {
    Map<String, SameWrites> byName = new HashMap<>();
    for (RecordedRequest request : all) {
      if (request.isWrite()) {
        SameWrites sameWrites = byName.computeIfAbsent(request.name(), n -> new SameWrites());
        sameWrites.last = request;
        if (request.hasReply()) {
          sameWrites.acknowledged.add(request);
        } else if (request.isFailed()) {
          sameWrites.failed++;
        } else {
          sameWrites.unknown++;
        }
      }
    }
    Map<String, GroupCheck> groups = new TreeMap<>();
    Map<String, GroupCheck> byKey = new HashMap<>();
    bySlots
        .logs()
        .forEach((group, entries) -> {
          GroupCheck groupCheck =
              new GroupCheck(new Replay(entries, name -> uniqueReply(byName.get(name))));
          groups.put(group, groupCheck);
          groupCheck.replay.allKeys().forEach(key -> byKey.put(key, groupCheck));
        });
    Replay empty = new Replay(List.of(), name -> null);
    GroupCheck noGroup = new GroupCheck(empty);
    byName.forEach((name, sameWrites) -> {
      GroupCheck groupCheck = null;
      for (GroupCheck each : groups.values()) {
        groupCheck = each.replay.executions().containsKey(name) ? each : groupCheck;
      }
      checkName(name, sameWrites, groupCheck, groupCheck == null ? noGroup : groupCheck, byKey);
    });
    groups.forEach((group, groupCheck) ->
        groupCheck
            .replay
            .executions()
            .forEach((name, executions) -> {
              if (!byName.containsKey(name) && isWrite(name)) {
                violations.add("write is in the log, but no client sent it: " + name);
              }
            }));
    for (RecordedRequest request : all) {
      if (request.hasReply() && !request.isWrite()) {
        groupOf(request, byKey, noGroup).reads.add(request);
      }
    }
    groups.forEach(this::checkOrder);
    checkOrder("none", noGroup);
    return List.copyOf(violations);
  }

  private static boolean isWrite(String name) {
    return new RecordedRequest(
            Arrays.stream(name.split("; ", -1)).map(c -> List.of(c.split(" ", -1))).toList(),
            false,
            null,
            false,
            false,
            0,
            0)
        .isWrite();
  }

  private static @Nullable String uniqueReply(@Nullable SameWrites sameWrites) {
    return sameWrites != null && sameWrites.count() == 1 && sameWrites.acknowledged.size() == 1
        ? sameWrites.acknowledged.getFirst().reply()
        : null;
  }

  private static GroupCheck groupOf(
      RecordedRequest request, Map<String, GroupCheck> byKey, GroupCheck otherwise) {
    for (String key : Replay.keysOf(request)) {
      GroupCheck groupCheck = byKey.get(key);
      if (groupCheck != null) {
        return groupCheck;
      }
    }
    return otherwise;
  }

  private void checkName(
      String name,
      SameWrites sameWrites,
      @Nullable GroupCheck found,
      GroupCheck groupCheck,
      Map<String, GroupCheck> byKey) {
    List<Replay.Execution> executions =
        found == null ? List.of() : found.replay.executions().getOrDefault(name, List.of());
    if (sameWrites.count() == 1 && sameWrites.last != null) {
      checkOnce(name, sameWrites.last, executions, groupCheck);
      return;
    }
    int max = sameWrites.acknowledged.size() + sameWrites.unknown;
    if (executions.size() > max) {
      violations.add(
          "write is in the log "
              + executions.size()
              + " times, expected at most "
              + max
              + " times: "
              + name);
    }
    if (executions.size() < sameWrites.acknowledged.size()) {
      violations.add(
          "acknowledged "
              + sameWrites.acknowledged.size()
              + " times, but in the log "
              + executions.size()
              + " times: "
              + name);
    }
    Map<String, List<RecordedRequest>> byReply = new TreeMap<>();
    for (RecordedRequest request : sameWrites.acknowledged) {
      byReply.computeIfAbsent(String.valueOf(request.reply()), a -> new ArrayList<>()).add(request);
    }
    byReply.forEach((reply, same) -> {
      boolean isNil = reply.equals("nil");
      List<Replay.Execution> matching =
          executions.stream().filter(p -> p.reply() == null || p.reply().equals(reply)).toList();
      if (matching.size() < same.size()) {
        violations.add(
            "returned "
                + reply
                + " "
                + same.size()
                + " times, but the log yields that reply "
                + matching.size()
                + " times: "
                + name);
      } else if (isNil) {
        same.forEach(request -> groupOf(request, byKey, groupCheck).reads.add(request));
      } else if (same.size() == 1 && matching.size() == 1) {
        groupCheck.writes.add(new Positioned(same.getFirst(), matching.getFirst().position()));
      }
    });
  }

  private void checkOnce(
      String name,
      RecordedRequest request,
      List<Replay.Execution> executions,
      GroupCheck groupCheck) {
    int times = executions.size();
    if (request.isFailed()) {
      if (times != 0) {
        violations.add("failed write is in the log: " + name);
      }
      return;
    }
    if (times > 1 && !request.isRetried()) {
      violations.add("write is in the log " + times + " times: " + name);
      return;
    }
    if (request.hasReply()) {
      if (times == 0
          && request.isTransaction()
          && "nil".equals(request.reply())
          && bySlots.wasFrozen(Replay.keysOf(request).getFirst())) {
        return; // a watched key that moves counts as changed
      }
      if (times == 0) {
        violations.add("acknowledged, but in the log 0 times: " + name);
        return;
      }
      String reply = executions.getFirst().reply();
      if (times == 1 && reply != null && !reply.equals(request.reply())) {
        violations.add(
            "returned " + request.reply() + ", but the log yields " + reply + ": " + name);
      }
    }
    if (times > 0) {
      groupCheck.writes.add(new Positioned(request, executions.getFirst().position()));
    }
  }

  /**
   * Checks real-time order: an operation that completed before another was invoked must precede it
   * in the log.
   */
  private void checkOrder(String group, GroupCheck groupCheck) {
    List<Positioned> writes = new ArrayList<>(groupCheck.writes);
    writes.sort(Comparator.comparingLong(w -> w.request.invokedNanos()));
    long[] invoked = new long[writes.size()];
    long[] firstFromHere = new long[writes.size() + 1];
    firstFromHere[writes.size()] = groupCheck.replay.end() + 1;
    for (int i = writes.size() - 1; i >= 0; i--) {
      invoked[i] = writes.get(i).request.invokedNanos();
      firstFromHere[i] = Math.min(firstFromHere[i + 1], writes.get(i).at);
    }
    IdentityHashMap<RecordedRequest, Positioned> positionOf = new IdentityHashMap<>();
    writes.forEach(w -> positionOf.put(w.request, w));
    List<RecordedRequest> all = new ArrayList<>(groupCheck.reads);
    writes.forEach(w -> all.add(w.request));
    all.sort(Comparator.comparingLong(RecordedRequest::invokedNanos));

    PriorityQueue<Positioned> byCompletion =
        new PriorityQueue<>(Comparator.comparingLong(p -> p.request.completedNanos()));
    Positioned latest = null;
    Set<String> reported = new HashSet<>();
    for (RecordedRequest request : all) {
      while (!byCompletion.isEmpty()
          && byCompletion.element().request.completedNanos() < request.invokedNanos()) {
        Positioned completed = byCompletion.remove();
        latest = latest == null || completed.at > latest.at ? completed : latest;
      }
      long min = latest == null ? 0 : latest.at;
      Positioned positioned = positionOf.get(request);
      if (positioned != null) {
        matchWrite(group, positioned, latest, reported);
      } else {
        int after = firstAfter(invoked, request.completedNanos());
        long at = groupCheck.replay.earliest(request, min, firstFromHere[after] - 1);
        if (at < 0) {
          violations.add(
              "group "
                  + group
                  + ": read matches no log position allowed by real-time order ("
                  + min
                  + " to "
                  + (firstFromHere[after] - 1)
                  + " of "
                  + groupCheck.replay.end()
                  + "): "
                  + request.name()
                  + " returned "
                  + request.reply());
          continue;
        }
        matchedReads++;
        positioned = new Positioned(request, at);
      }
      if (request.completedNanos() != Long.MAX_VALUE) {
        byCompletion.add(positioned);
      }
    }
  }

  private void matchWrite(
      String group, Positioned write, @Nullable Positioned latest, Set<String> reported) {
    matchedWrites++;
    if (latest != null && write.at <= latest.at && reported.add(latest.request.name())) {
      violations.add(
          "group "
              + group
              + ": "
              + latest.request.name()
              + " completed before "
              + write.request.name()
              + " was invoked, but the log has them in reverse order");
    }
  }

  /** Returns the index of the first element of the sorted array that is greater than the time. */
  private static int firstAfter(long[] ascending, long time) {
    int low = 0;
    int high = ascending.length;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (ascending[middle] > time) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }
}
