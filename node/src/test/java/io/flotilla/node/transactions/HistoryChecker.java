package io.flotilla.node.transactions;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Checks that a history is strictly serializable, from what its clients saw. It searches for an
 * order that respects real time and each connection, in which {@link KeyspaceModel} gives every
 * reply (Wing and Gong, 1993, with Lowe's memoization). Each request runs at one time between its
 * invocation and its response. One with an unknown outcome runs at any later time, or never.
 */
final class HistoryChecker {
  /**
   * A valid history needs a few states per request, and refuting one can take exponentially many.
   */
  private static final int MAX_STATES = 100_000;

  private record Position(BitSet done, Map<String, KeyspaceModel.Value> state) {}

  /** In the order of their invocations. */
  private final List<Invocation> requests;

  private final List<String> replies;

  private final long clockErrorMillis;

  private HistoryChecker(List<Invocation> history, long clockErrorMillis) {
    this.clockErrorMillis = clockErrorMillis;
    requests =
        history.stream()
            .filter(each -> each.isUnknown() || (each.hasRun() && !hasTimedOut(each)))
            .toList();
    replies = requests.stream().map(each -> each.isUnknown() ? "" : each.replyText()).toList();
  }

  private static boolean hasTimedOut(Invocation request) {
    return request.program.blocks() && request.replyText().equals(KeyspaceModel.NIL);
  }

  static void check(List<Invocation> history, long clockErrorMillis) {
    new HistoryChecker(history, clockErrorMillis).search();
  }

  private void search() {
    Position furthest = new Position(new BitSet(), Map.of());
    long furthestNanos = 0;
    Set<Position> visited = new HashSet<>();
    ArrayDeque<Position> stack = new ArrayDeque<>(List.of(furthest));
    while (!stack.isEmpty() && visited.size() < MAX_STATES) {
      Position position = stack.pop();
      if (!visited.add(position)) {
        continue;
      }
      List<Integer> candidates = candidates(position.done);
      if (candidates.isEmpty() || requests.get(candidates.getFirst()).isUnknown()) {
        return;
      }
      if (endNanos(candidates.getFirst()) > furthestNanos) {
        furthest = position;
        furthestNanos = endNanos(candidates.getFirst());
      }
      successors(position, candidates).reversed().forEach(stack::push);
    }
    throw new AssertionError(
        "no serial order found in " + visited.size() + " states: " + describe(furthest));
  }

  private String describe(Position position) {
    Invocation stuck = requests.get(candidates(position.done).getFirst());
    String concurrent =
        IntStream.range(0, requests.size())
            .filter(i ->
                requests.get(i).sentNanos <= stuck.endedNanos && endNanos(i) >= stuck.sentNanos)
            .mapToObj(i -> (position.done.get(i) ? "placed: " : "open: ") + requests.get(i))
            .collect(Collectors.joining("\n"));
    return "cannot place %s%n%s%nstate: %s"
        .formatted(stuck, concurrent, new TreeMap<>(position.state));
  }

  private long endNanos(int request) {
    return requests.get(request).isUnknown() ? Long.MAX_VALUE : requests.get(request).endedNanos;
  }

  /** The requests that may be next, in the order of their responses. */
  private List<Integer> candidates(BitSet done) {
    List<Integer> candidates = new ArrayList<>();
    BitSet busyClients = new BitSet();
    long firstEndNanos = Long.MAX_VALUE;
    for (int i = done.nextClearBit(0);
        i < requests.size() && requests.get(i).sentNanos <= firstEndNanos;
        i = done.nextClearBit(i + 1)) {
      Invocation request = requests.get(i);
      firstEndNanos = Math.min(firstEndNanos, endNanos(i));
      if (!busyClients.get(request.client)) {
        candidates.add(i);
        busyClients.set(request.client, !request.isUnknown());
      }
    }
    candidates.sort(Comparator.comparingLong(this::endNanos));
    return candidates;
  }

  private List<Position> successors(Position from, List<Integer> candidates) {
    List<Position> successors = new ArrayList<>();
    for (int i : candidates) {
      BitSet done = (BitSet) from.done.clone();
      done.set(i);
      for (KeyspaceModel run : matchingRuns(from.state, i)) {
        if (run.wrote || !run.state.equals(from.state)) {
          successors.add(new Position(done, run.state));
        } else if (!requests.get(i).isUnknown()) {
          return List.of(new Position(done, from.state)); // A read cannot hinder another request.
        }
      }
    }
    return successors;
  }

  /** Tries each time at which a different set of keys is expired. */
  private List<KeyspaceModel> matchingRuns(Map<String, KeyspaceModel.Value> state, int i) {
    Invocation request = requests.get(i);
    long reported = request.reportedMillis();
    long millis = Math.max(reported, EventQueue.wallMillisAt(request.sentNanos) - clockErrorMillis);
    long lastMillis =
        Math.min(
            reported == 0 ? Long.MAX_VALUE : reported,
            EventQueue.wallMillisAt(endNanos(i)) + clockErrorMillis);
    List<KeyspaceModel> runs = new ArrayList<>();
    while (millis <= lastMillis) {
      KeyspaceModel model = new KeyspaceModel(state, request, i + 1, millis);
      boolean matches = model.run().equals(replies.get(i)) && (reported == 0 || !model.isTooEarly);
      if (matches || (request.isUnknown() && model.wrote)) {
        runs.add(model);
      }
      millis = model.nextExpirationMillis;
    }
    return runs;
  }
}
