package io.flotilla.node.raft;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.consensus.ShardLoop;
import io.flotilla.node.consensus.UnloadableState;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A minimal state machine that stores its entries in order, as text. It checks the guarantees that
 * every state machine relies on, and records its callbacks.
 */
public final class JournalMachine implements ReplicatedStateMachine, UnloadableState {
  /** The prefix of entries that may take long to apply. */
  static final String SLOW = "slow";

  private final ShardLoop loop;
  private final List<String> entries = new CopyOnWriteArrayList<>();
  private final List<String> faults = new CopyOnWriteArrayList<>();
  private final List<String> leaders = new CopyOnWriteArrayList<>();
  private final AtomicBoolean busy = new AtomicBoolean();
  private long term = -1;
  private long index = -1;
  private final AtomicInteger restored = new AtomicInteger();
  private volatile Consumer<String> beforeApply = entry -> {};
  private volatile @Nullable CountDownLatch snapshotGate;
  private volatile int applyCost = 1;
  private boolean unloadable;
  private volatile ReplicationHooks hooks = ReplicationHooks.NONE;
  private volatile boolean awaitsHurry;
  private volatile boolean failsNextSnapshot;

  public JournalMachine(ShardLog log, ShardLoop loop) {
    this.loop = loop;
    if (log.lastApplied().index() != -1) {
      faults.add("a new replica has applied " + log.lastApplied());
    }
  }

  @Override
  public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
    step(term, index);
    String text = StandardCharsets.UTF_8.decode(entry).toString();
    beforeApply.accept(text);
    entries.add(text);
    if (own instanceof TestProposal mine) {
      mine.applied(new LogPosition(term, index), text);
    } else if (own != null) {
      faults.add("a foreign proposal at " + index);
    }
    busy.set(false);
  }

  @Override
  public int applyCost(Proposal own) {
    return StandardCharsets.UTF_8.decode(own.entry()).toString().startsWith(SLOW)
        ? UNBOUNDED_COST
        : applyCost;
  }

  /** Sets the cost of the entries that do not start with {@link #SLOW}. */
  void setApplyCost(int cost) {
    applyCost = cost;
  }

  @Override
  public void pass(long term, long index) {
    step(term, index);
    busy.set(false);
  }

  JournalMachine withHooks(ReplicationHooks value) {
    hooks = value;
    return this;
  }

  @Override
  public ReplicationHooks hooks() {
    return hooks;
  }

  /** Makes its replica wait for memory. Call before the replica gets the state machine. */
  JournalMachine unloadable() {
    unloadable = true;
    return this;
  }

  @Override
  public @Nullable UnloadableState unloadableState() {
    return unloadable ? this : null;
  }

  @Override
  public long bytes() {
    return entries.stream().mapToLong(String::length).sum();
  }

  @Override
  public long maxApplyBytes(ByteBuffer entry) {
    return entry.remaining();
  }

  @Override
  public void unload(long neededBytes) {
    entries.clear();
    term = -1;
    index = -1;
  }

  ShardLoop loop() {
    return loop;
  }

  private void step(long newTerm, long newIndex) {
    if (!loop.isOnLoop() || !busy.compareAndSet(false, true)) {
      faults.add("not exclusively on the loop at " + newIndex);
    }
    if (newIndex != index + 1 || newTerm < term) {
      faults.add("(" + newTerm + ", " + newIndex + ") after (" + term + ", " + index + ")");
    }
    term = newTerm;
    index = newIndex;
  }

  @Override
  public void leaderChanged(ShardLog.@Nullable LeaderHint leader, boolean selfIsLeader) {
    leaders.add(
        (leader == null ? "nobody" : leader.node().brief() + "@" + leader.term())
            + (selfIsLeader ? " me" : ""));
  }

  /** No snapshot is possible while this is the last entry. */
  static final String NO_SNAPSHOT_HERE = "no snapshot here";

  @Override
  public boolean canSnapshot() {
    return entries.isEmpty() || !entries.getLast().equals(NO_SNAPSHOT_HERE);
  }

  @Override
  public PendingSnapshot beginSnapshot() {
    List<String> frozen = new ArrayList<>(entries);
    LogPosition position = new LogPosition(term, index);
    CountDownLatch hurried = new CountDownLatch(1);
    CountDownLatch gate = awaitsHurry ? hurried : snapshotGate;
    return new PendingSnapshot() {
      @Override
      public void hurry() {
        hurried.countDown();
      }

      @Override
      public LogPosition position() {
        return position;
      }

      @Override
      public void writeTo(OutputStream out) throws IOException {
        if (gate != null) {
          try {
            gate.await();
          } catch (InterruptedException e) {
            throw new IOException(e);
          }
        }
        if (failsNextSnapshot) {
          failsNextSnapshot = false;
          throw new IOException("No space left on device");
        }
        for (String entry : frozen) {
          out.write((entry + "\n").getBytes(StandardCharsets.UTF_8));
        }
      }

      @Override
      public void close() {}
    };
  }

  @Override
  public void restore(LogPosition position, InputStream snapshot) throws IOException {
    BufferedReader lines =
        new BufferedReader(new InputStreamReader(snapshot, StandardCharsets.UTF_8));
    List<String> all = new ArrayList<>();
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      all.add(line);
    }
    entries.clear();
    entries.addAll(all);
    term = position.term();
    index = position.index();
    restored.incrementAndGet();
  }

  /** The entries so far, in order. */
  public List<String> entries() {
    return List.copyOf(entries);
  }

  /** Violations of the {@link ReplicatedStateMachine} contract; should be empty. */
  public List<String> faults() {
    return List.copyOf(faults);
  }

  /** The leader changes that it was notified of, in order. */
  public List<String> leaders() {
    return List.copyOf(leaders);
  }

  /** How many snapshots it has restored. */
  public int restored() {
    return restored.get();
  }

  /** Sets a hook that runs before each entry is applied; its exceptions propagate from apply. */
  public void beforeApply(Consumer<String> hook) {
    beforeApply = hook;
  }

  /** Snapshots started from now on are not written until the latch opens. */
  public void holdSnapshotsUntil(CountDownLatch gate) {
    snapshotGate = gate;
  }

  void holdSnapshotsUntilHurried() {
    awaitsHurry = true;
  }

  void failNextSnapshot() {
    failsNextSnapshot = true;
  }
}
