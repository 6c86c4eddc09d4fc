package io.flotilla.node.transactions;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.ObjLongConsumer;

/**
 * Lets listings briefly pause the transactions of this node before their DECIDE, so that none is
 * applied on only some of its shards. Safety never depends on it: a pause that ends early only
 * makes its listing start again.
 *
 * <p>Each pause has a <i>generation</i>. A transaction waits for the pauses up to the latest
 * generation that it finds, so later ones cannot starve it. A pause waits for the transactions that
 * do not wait for it. Every wait thus leads to an earlier generation or to a transaction that is
 * committing, and the gates of several nodes cannot deadlock.
 *
 * <p>Thread-safe.
 */
public final class CommitGate {
  /** Precedes the generation of every pause. */
  private static final long NO_GENERATION = 0;

  private record Pause(long generation, CompletableFuture<Void> quiet) {}

  /** A transaction from before its DECIDE until its COMMITs have responses. */
  final class Passage implements AutoCloseable {
    /** Completes when it may send its DECIDE. */
    final CompletableFuture<Void> admitted = new CompletableFuture<>();

    /** It waits for the pauses up to this one. Guarded by the gate; none once it is admitted. */
    private long generation;

    private Passage(long generation) {
      this.generation = generation;
    }

    /** May be called repeatedly. */
    @Override
    public void close() {
      change(() -> passages.remove(this));
    }
  }

  private final ObjLongConsumer<Runnable> timer;
  private final Map<Long, Pause> pauses = new HashMap<>();
  private final Set<Passage> passages = new LinkedHashSet<>();

  /** The passages that are not admitted yet. */
  private final List<Passage> waiting = new ArrayList<>();

  /** Creates an open gate, with a timer that runs a task after a delay in nanoseconds. */
  CommitGate(ObjLongConsumer<Runnable> timer) {
    this.timer = timer;
  }

  /** Registers a transaction that is ready to commit. */
  synchronized Passage enter() {
    Passage passage =
        new Passage(
            pauses.values().stream().mapToLong(Pause::generation).max().orElse(NO_GENERATION));
    passages.add(passage);
    if (pauses.isEmpty()) {
      passage.admitted.complete(null);
    } else {
      waiting.add(passage);
    }
    return passage;
  }

  /**
   * Starts a pause that lasts until {@link #resume} or for this long.
   *
   * @param generation from 1
   * @return completes when no transaction is committing, or the pause has ended
   */
  CompletableFuture<Void> pause(long id, long generation, long leaseNanos) {
    Pause pause = new Pause(generation, new CompletableFuture<>());
    change(() -> pauses.put(id, pause));
    timer.accept(() -> resume(id), leaseNanos);
    return pause.quiet;
  }

  /** Ends a pause, unless it has ended. */
  void resume(long id) {
    List<Pause> ended = new ArrayList<>(1);
    change(() -> {
      Pause pause = pauses.remove(id);
      if (pause != null) {
        ended.add(pause);
      }
    });
    ended.forEach(each -> each.quiet.complete(null));
  }

  /** Makes a change, and then ends the waits that it allows to, outside the lock. */
  private void change(Runnable change) {
    List<CompletableFuture<Void>> due = new ArrayList<>();
    synchronized (this) {
      change.run();
      if (pauses.isEmpty() && waiting.isEmpty()) {
        return;
      }
      long firstPause =
          pauses.values().stream().mapToLong(Pause::generation).min().orElse(Long.MAX_VALUE);
      for (Passage each : waiting) {
        if (each.generation < firstPause) {
          each.generation = NO_GENERATION;
          due.add(each.admitted);
        }
      }
      waiting.removeIf(each -> each.generation == NO_GENERATION);
      long firstPassage =
          passages.stream().mapToLong(each -> each.generation).min().orElse(Long.MAX_VALUE);
      pauses.values().stream()
          .filter(each -> each.generation <= firstPassage)
          .forEach(each -> due.add(each.quiet));
    }
    due.forEach(each -> each.complete(null));
  }
}
