package io.flotilla.chaos.check;

import io.flotilla.chaos.check.Anomaly.Kind;
import io.flotilla.chaos.check.DependencyGraph.Edge;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks list-append transactions for strict serializability, using only their results.
 *
 * <p>Each value is appended once and each read returns the whole list, so a read reveals the list's
 * history: the longest read of a key gives its version order, and every other read must be a prefix
 * of it. The dependencies between transactions follow from that:
 *
 * <pre>
 *   x: [1 2 3]         append x 1  ──ww→  append x 2  ──ww→  append x 3
 *                           │                 ↑
 *                          wr                rw
 *                           └→  read x [1]  ──┘        and T ──rt→ U if T completed before U began
 * </pre>
 *
 * <p>Lists only grow, so an acknowledged append that no read observed comes after everything in the
 * longest read; that gives its dependencies too. A dependency cycle rules out any serial order, and
 * its edges determine the kind of anomaly ({@link DependencyGraph}).
 *
 * <p>Failed transactions add no dependencies, and their values must never be read. An indeterminate
 * transaction takes part only if one of its values was read, which proves that it committed.
 *
 * <p>Based on K. Kingsbury, P. Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
 * Observations", 2020; the anomaly names are from A. Adya, 1999. Runs in roughly linear time.
 */
public final class ListAppend {
  /**
   * Limit on reported anomalies per kind. One fails the check; more only help to show a pattern.
   */
  private static final int MAX_REPORTED_PER_KIND = 5;

  private final List<Operation<Transaction, Transaction.Result>> history;
  private final List<Anomaly> anomalies = new ArrayList<>();
  private final Map<Kind, Integer> found = new HashMap<>();

  /** Maps each value to the history index of the operation that appended it. */
  private final Map<Value, Integer> appenders = new HashMap<>();

  /** The longest read of each key. */
  private final Map<String, List<Long>> versions = new LinkedHashMap<>();

  private final Set<Value> seen = new HashSet<>();

  private record Value(String key, long value) {}

  /** An external read: a read without the values that its own transaction had appended. */
  private record ExternalRead(int reader, String key, int length) {}

  private ListAppend(List<Operation<Transaction, Transaction.Result>> history) {
    this.history = history;
  }

  /** Returns all anomalies; empty if the history is strictly serializable. */
  public static List<Anomaly> check(List<Operation<Transaction, Transaction.Result>> history) {
    List<Operation<Transaction, Transaction.Result>> byInvocation = new ArrayList<>(history);
    byInvocation.sort(Comparator.comparingLong(Operation::invokedNanos));
    History.requireWellFormed(byInvocation);
    return new ListAppend(byInvocation).run();
  }

  private List<Anomaly> run() {
    findAppenders();
    List<ExternalRead> reads = readAll();
    comparePrefixes();
    compareOrderOfSteps();
    findLost();
    if (found.containsKey(Kind.INCOMPATIBLE_ORDER) || found.containsKey(Kind.DUPLICATE)) {
      // There is no version order to infer dependencies from, and the history is already invalid.
      return List.copyOf(anomalies);
    }
    DependencyGraph graph = new DependencyGraph(history.size());
    addVersions(graph);
    addReads(graph, reads);
    addRealtime(graph);
    graph.cycles(this::describe).forEach(this::report);
    return List.copyOf(anomalies);
  }

  private void report(Anomaly anomaly) {
    if (found.merge(anomaly.kind(), 1, Integer::sum) <= MAX_REPORTED_PER_KIND) {
      anomalies.add(anomaly);
    }
  }

  private void report(Kind kind, String explanation) {
    report(new Anomaly(kind, explanation));
  }

  private void findAppenders() {
    for (int i = 0; i < history.size(); i++) {
      for (Transaction.Step step : history.get(i).action().steps()) {
        if (step instanceof Transaction.Append append) {
          Integer other = appenders.put(new Value(append.key(), append.value()), i);
          if (other != null) {
            throw new IllegalArgumentException(append + " is in " + other + " and in " + i);
          }
        }
      }
    }
  }

  private static Transaction.@Nullable Result resultOf(
      Operation<Transaction, Transaction.Result> operation) {
    return operation.completion() instanceof Completion.Ok<Transaction.Result> ok
        ? ok.result()
        : null;
  }

  /** Checks each read in isolation and finds the longest read of each key. */
  private List<ExternalRead> readAll() {
    List<ExternalRead> reads = new ArrayList<>();
    for (int i = 0; i < history.size(); i++) {
      Transaction.Result result = resultOf(history.get(i));
      if (result != null) {
        readOne(i, result, reads);
      }
    }
    return reads;
  }

  private void readOne(int reader, Transaction.Result result, List<ExternalRead> reads) {
    Map<String, List<Long>> known = new HashMap<>();
    Map<String, List<Long>> own = new HashMap<>();
    int next = 0;
    for (Transaction.Step step : history.get(reader).action().steps()) {
      if (step instanceof Transaction.Append append) {
        own.computeIfAbsent(append.key(), k -> new ArrayList<>()).add(append.value());
        known.computeIfPresent(append.key(), (k, list) -> plus(list, append.value()));
        continue;
      }
      String key = step.key();
      List<Long> read = result.reads().get(next++);
      List<Long> expected = known.get(key);
      List<Long> appended = own.getOrDefault(key, List.of());
      if (expected != null ? !read.equals(expected) : !endsWith(read, appended)) {
        report(
            Kind.INTERNAL,
            describe(reader)
                + " read "
                + read
                + " of "
                + key
                + " after "
                + (expected != null ? "it had been " + expected : "appending " + appended));
      }
      known.put(key, read);
      checkValues(reader, key, read);
      checkFutureRead(reader, key, read, appended);
      List<Long> longest = versions.get(key);
      if (longest == null || read.size() > longest.size()) {
        versions.put(key, read);
      }
      if (endsWith(read, appended)) {
        int external = read.size() - appended.size();
        checkIntermediateRead(reader, key, read.subList(0, external));
        reads.add(new ExternalRead(reader, key, external));
      }
    }
  }

  /** Reports a transaction that reads a value before it appends that value. */
  private void checkFutureRead(int reader, String key, List<Long> read, List<Long> appended) {
    for (long value : appendedBy(reader, key)) {
      if (read.contains(value) && !appended.contains(value)) {
        report(
            Kind.INTERNAL,
            describe(reader) + " read " + value + " in " + key + " before it appended it");
      }
    }
  }

  private static List<Long> plus(List<Long> list, long value) {
    List<Long> longer = new ArrayList<>(list);
    longer.add(value);
    return longer;
  }

  private static boolean endsWith(List<Long> list, List<Long> end) {
    return list.size() >= end.size()
        && list.subList(list.size() - end.size(), list.size()).equals(end);
  }

  private void checkValues(int reader, String key, List<Long> read) {
    Set<Long> distinct = new HashSet<>();
    for (long value : read) {
      if (!distinct.add(value)) {
        report(Kind.DUPLICATE, describe(reader) + " read " + value + " twice in " + key);
      }
      Value each = new Value(key, value);
      seen.add(each);
      Integer appender = appenders.get(each);
      if (appender == null) {
        report(
            Kind.GARBAGE,
            describe(reader) + " read " + value + " in " + key + ", which was never appended");
      } else if (history.get(appender).completion() instanceof Completion.Fail<?> fail) {
        report(
            Kind.G1A,
            describe(reader)
                + " read "
                + value
                + " in "
                + key
                + ", but "
                + describe(appender)
                + " failed: "
                + fail.reason());
      }
    }
  }

  private void checkIntermediateRead(int reader, String key, List<Long> external) {
    if (external.isEmpty()) {
      return;
    }
    long last = external.getLast();
    Integer appender = appenders.get(new Value(key, last));
    if (appender == null || appender == reader) {
      return;
    }
    List<Long> appended = appendedBy(appender, key);
    if (appended.getLast() != last) {
      report(
          Kind.G1B,
          describe(reader)
              + " read intermediate value "
              + last
              + " as the last element of "
              + key
              + ", written by "
              + describe(appender));
    }
  }

  private List<Long> appendedBy(int appender, String key) {
    List<Long> values = new ArrayList<>();
    for (Transaction.Step step : history.get(appender).action().steps()) {
      if (step instanceof Transaction.Append append && append.key().equals(key)) {
        values.add(append.value());
      }
    }
    return values;
  }

  private void comparePrefixes() {
    for (int i = 0; i < history.size(); i++) {
      Transaction.Result result = resultOf(history.get(i));
      if (result == null) {
        continue;
      }
      int next = 0;
      for (Transaction.Step step : history.get(i).action().steps()) {
        if (step instanceof Transaction.Read) {
          List<Long> read = result.reads().get(next++);
          List<Long> longest = versions.getOrDefault(step.key(), List.of());
          if (!longest.subList(0, read.size()).equals(read)) {
            report(
                Kind.INCOMPATIBLE_ORDER,
                step.key()
                    + ": "
                    + describe(i)
                    + " read "
                    + read
                    + ", but another transaction read "
                    + longest);
          }
        }
      }
    }
  }

  /** Checks that the appends of one transaction appear in program order. */
  private void compareOrderOfSteps() {
    versions.forEach((key, order) -> {
      for (int i = 1; i < order.size(); i++) {
        int appender = writer(key, order, i);
        if (appender >= 0 && appender == writer(key, order, i - 1)) {
          List<Long> appended = appendedBy(appender, key);
          if (appended.indexOf(order.get(i)) < appended.indexOf(order.get(i - 1))) {
            report(
                Kind.INCOMPATIBLE_ORDER,
                key
                    + ": "
                    + abbreviate(order)
                    + " has the values of "
                    + describe(appender)
                    + " reversed");
          }
        }
      }
    });
  }

  /** Reports acknowledged appends that are missing from the final read of their key. */
  private void findLost() {
    Set<String> finallyRead = new LinkedHashSet<>();
    for (Operation<Transaction, Transaction.Result> operation : history) {
      if (operation.action().isFinal() && resultOf(operation) != null) {
        operation.action().steps().forEach(step -> finallyRead.add(step.key()));
      }
    }
    for (int i = 0; i < history.size(); i++) {
      if (resultOf(history.get(i)) == null) {
        continue;
      }
      for (Transaction.Step step : history.get(i).action().steps()) {
        if (step instanceof Transaction.Append append
            && finallyRead.contains(append.key())
            && !seen.contains(new Value(append.key(), append.value()))) {
          report(
              Kind.LOST_APPEND,
              describe(i) + " was acknowledged, but " + append.value() + " is lost");
        }
      }
    }
  }

  /** Whether a transaction is known to have committed. */
  private boolean isCommitted(int i) {
    Operation<Transaction, Transaction.Result> operation = history.get(i);
    return switch (operation.completion()) {
      case Completion.Ok<Transaction.Result> ok -> true;
      case Completion.Fail<Transaction.Result> fail -> false;
      case Completion.Info<Transaction.Result> info ->
          operation.action().steps().stream()
              .anyMatch(step ->
                  step instanceof Transaction.Append append
                      && seen.contains(new Value(append.key(), append.value())));
    };
  }

  /** Returns, by key, the committed transactions with an append that was never read. */
  private Map<String, List<Integer>> unseenAppenders() {
    Map<String, List<Integer>> unseen = new LinkedHashMap<>();
    appenders.forEach((value, appender) -> {
      if (!seen.contains(value) && isCommitted(appender)) {
        unseen.computeIfAbsent(value.key, k -> new ArrayList<>()).add(appender);
      }
    });
    return unseen;
  }

  private void addVersions(DependencyGraph graph) {
    versions.forEach((key, order) -> {
      for (int i = 1; i < order.size(); i++) {
        addEdge(graph, writer(key, order, i - 1), writer(key, order, i), Edge.WW);
      }
    });
    unseenAppenders()
        .forEach((key, laterAppenders) -> {
          List<Long> order = versions.getOrDefault(key, List.of());
          for (int appender : laterAppenders) {
            addEdge(graph, writer(key, order, order.size() - 1), appender, Edge.WW);
          }
        });
  }

  private void addReads(DependencyGraph graph, List<ExternalRead> reads) {
    Map<String, List<Integer>> unseen = unseenAppenders();
    for (ExternalRead read : reads) {
      List<Long> order = versions.getOrDefault(read.key, List.of());
      addEdge(graph, writer(read.key, order, read.length - 1), read.reader, Edge.WR);
      if (read.length < order.size()) {
        addEdge(graph, read.reader, writer(read.key, order, read.length), Edge.RW);
      } else {
        for (int appender : unseen.getOrDefault(read.key, List.of())) {
          addEdge(graph, read.reader, appender, Edge.RW);
        }
      }
    }
  }

  /** Returns the transaction that wrote a version, or -1. */
  private int writer(String key, List<Long> order, int index) {
    if (index < 0 || index >= order.size()) {
      return -1;
    }
    Integer appender = appenders.get(new Value(key, order.get(index)));
    return appender == null ? -1 : appender;
  }

  private static void addEdge(DependencyGraph graph, int from, int to, Edge edge) {
    if (from >= 0 && to >= 0 && from != to) {
      graph.add(from, to, edge);
    }
  }

  /**
   * Adds the transitive reduction of the real-time order: an edge from each transaction to those
   * invoked after it completed, unless a third one falls in between. The frontier holds the
   * completed transactions that precede no other completed one.
   */
  private void addRealtime(DependencyGraph graph) {
    record Event(long nanos, boolean call, int transaction) {}
    List<Event> events = new ArrayList<>();
    for (int i = 0; i < history.size(); i++) {
      if (isCommitted(i)) {
        Operation<Transaction, Transaction.Result> operation = history.get(i);
        events.add(new Event(operation.invokedNanos(), true, i));
        if (operation.completedNanos() != Operation.NEVER) {
          events.add(new Event(operation.completedNanos(), false, i));
        }
      }
    }
    events.sort((a, b) -> {
      int byTime = Long.compare(a.nanos, b.nanos);
      return byTime != 0 ? byTime : Boolean.compare(b.call, a.call);
    });
    Set<Integer> frontier = new LinkedHashSet<>();
    Map<Integer, List<Integer>> before = new HashMap<>();
    for (Event event : events) {
      if (event.call) {
        before.put(event.transaction, List.copyOf(frontier));
        frontier.forEach(t -> graph.add(t, event.transaction, Edge.REALTIME));
      } else {
        before.getOrDefault(event.transaction, List.of()).forEach(frontier::remove);
        frontier.add(event.transaction);
      }
    }
  }

  private String describe(int i) {
    Operation<Transaction, Transaction.Result> operation = history.get(i);
    StringBuilder text = new StringBuilder("T").append(i).append('{');
    Transaction.Result result = resultOf(operation);
    int next = 0;
    for (Transaction.Step step : operation.action().steps()) {
      switch (step) {
        case Transaction.Append append ->
            text.append(" append ").append(append.key()).append(' ').append(append.value());
        case Transaction.Read read -> {
          text.append(" read ").append(read.key());
          if (result != null) {
            text.append(' ').append(abbreviate(result.reads().get(next++)));
          }
        }
      }
    }
    return text.append(" process ").append(operation.process()).append('}').toString();
  }

  private static String abbreviate(List<Long> list) {
    int size = list.size();
    return size <= 6 ? list.toString() : "[… " + list.subList(size - 5, size) + ", " + size + "]";
  }
}
