package io.flotilla.node.backup;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.raft.KeptSnapshot;
import io.flotilla.node.raft.SnapshotAppointment;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutPiece;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.rdb.RdbKeyWriter;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cuts that this node's replicas keep for backups, from the appointment until somebody lets go
 * of them.
 *
 * <p>A cut is a snapshot like any other, of one certain entry, under a second name. So it costs its
 * file's room for as long as the backup lasts, and nothing of the shard's turn beyond a snapshot's.
 * It is read twice, in a thread of the caller: once to check and count, because a file's version
 * and the number of its keys stand before them, and once to be written.
 *
 * <p>Any thread.
 */
public final class LocalCuts implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LocalCuts.class);

  /** How long a replica may take to apply the CHECK entry: one that is behind is not waited for. */
  private static final Duration BEGIN_PATIENCE = Duration.ofSeconds(10);

  /** How long nobody may ask for a cut: who makes the backup has gone. */
  private static final Duration FORGOTTEN = Duration.ofMinutes(10);

  /** Between two words of how far it is. */
  private static final Duration TELL = Duration.ofMillis(500);

  private record Name(GroupId group, long cutId) {}

  /** A cut, and when somebody last asked for it. */
  private static final class Cut {
    final SnapshotAppointment appointment;
    volatile long askedNanos = System.nanoTime();
    volatile int readers;

    Cut(SnapshotAppointment appointment) {
      this.appointment = appointment;
    }
  }

  private final Map<Name, Cut> cuts = new ConcurrentHashMap<>();

  /** Keeps what was appointed under the cut's id. */
  public void add(GroupId group, long cutId, SnapshotAppointment appointment) throws IOException {
    cuts.put(new Name(group, cutId), new Cut(appointment));
    try {
      settled(appointment.made(), BEGIN_PATIENCE);
    } catch (IOException e) {
      drop(group, cutId);
      throw e;
    }
  }

  /**
   * Waits until the cut is kept, then reads and counts all of it.
   *
   * @param output hears how it gets on, and the whole count last; what it throws ends the work
   */
  public void count(GroupId group, long cutId, List<SlotRange> slots, Consumer<CutCount> output)
      throws IOException {
    Cut cut = cut(group, cutId);
    enter(cut, 1);
    try {
      settled(cut.appointment.begun(), BEGIN_PATIENCE);
      KeptSnapshot snapshot = null;
      while (snapshot == null) {
        snapshot = maybeKept(cut.appointment);
        output.accept(CutCount.getDefaultInstance());
      }
      output.accept(counted(snapshot, slots, output));
    } finally {
      enter(cut, -1);
    }
  }

  private static CutCount counted(
      KeptSnapshot snapshot, List<SlotRange> slots, Consumer<CutCount> output) throws IOException {
    CutCount.Builder count =
        CutCount.newBuilder().setOfBytes(snapshot.bytes()).setIndex(snapshot.position().index());
    CutKeys[] self = new CutKeys[1];
    long[] toldNanos = {System.nanoTime()};
    CutKeys keys =
        CutKeys.of(
            slots,
            (key, value, deadline) -> {
              count.setKeys(count.getKeys() + 1);
              if (deadline != Expirable.NEVER) {
                count.setKeysWithDeadline(count.getKeysWithDeadline() + 1);
              }
              if (value instanceof HashValue hash && hash.deadlines() > 0) {
                count.setFieldDeadlines(true);
              }
              if (System.nanoTime() - toldNanos[0] > TELL.toNanos()) {
                toldNanos[0] = System.nanoTime();
                output.accept(count.setReadBytes(self[0].readBytes()).build());
              }
            });
    self[0] = keys;
    keys.read(snapshot);
    ranges(keys.owned()).forEach(count::addOwned);
    return count
        .setReadBytes(snapshot.bytes())
        .setPartsLeftOut(keys.partsLeftOut())
        .setDone(true)
        .build();
  }

  /** Hands on the keys of a cut that was counted before; what the output throws ends the work. */
  public void export(GroupId group, long cutId, List<SlotRange> slots, Consumer<CutPiece> output)
      throws IOException {
    Cut cut = cut(group, cutId);
    enter(cut, 1);
    try {
      KeptSnapshot snapshot = maybeKept(cut.appointment);
      if (snapshot == null) {
        throw new IOException("the cut has not been counted");
      }
      CutKeys[] self = new CutKeys[1];
      BytePieces pieces =
          new BytePieces(bytes ->
              output.accept(
                  CutPiece.newBuilder().setKeys(bytes).setReadBytes(self[0].readBytes()).build()));
      RdbKeyWriter writer = new RdbKeyWriter(pieces);
      self[0] = CutKeys.of(slots, writer::key);
      self[0].read(snapshot);
      writer.flush();
      pieces.flush();
    } finally {
      enter(cut, -1);
    }
  }

  /** A set of slots as ranges, ascending. */
  static List<SlotRange> ranges(BitSet slots) {
    List<SlotRange> ranges = new ArrayList<>();
    for (int first = slots.nextSetBit(0); first >= 0; ) {
      int end = slots.nextClearBit(first);
      ranges.add(SlotRange.newBuilder().setFirst(first).setLast(end - 1).build());
      first = slots.nextSetBit(end);
    }
    return ranges;
  }

  private Cut cut(GroupId group, long cutId) throws IOException {
    Cut cut = cuts.get(new Name(group, cutId));
    if (cut == null) {
      throw new IOException("this node keeps no such cut of group " + group);
    }
    return cut;
  }

  private static void enter(Cut cut, int change) {
    synchronized (cut) {
      cut.readers += change;
      cut.askedNanos = System.nanoTime();
    }
  }

  /** The snapshot once it is written; null after a moment without it. */
  private static @Nullable KeptSnapshot maybeKept(SnapshotAppointment appointment)
      throws IOException {
    try {
      return appointment.kept().get(TELL.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      return null;
    } catch (ExecutionException e) {
      throw failed(e);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private static void settled(Future<Void> future, Duration patience) throws IOException {
    try {
      Object unused = future.get(patience.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException e) {
      throw new IOException("the replica is behind, or hangs", e);
    } catch (ExecutionException e) {
      throw failed(e);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  private static IOException failed(ExecutionException e) {
    Throwable cause = e.getCause() == null ? e : e.getCause();
    return new IOException(String.valueOf(cause.getMessage()), cause);
  }

  private static IOException interrupted(InterruptedException e) {
    Thread.currentThread().interrupt();
    return new IOException("interrupted", e);
  }

  /** A cut is still needed. */
  public void keep(GroupId group, long cutId) throws IOException {
    enter(cut(group, cutId), 0);
  }

  /** Lets go of a cut, wherever it stands; nothing if there is none. */
  public void drop(GroupId group, long cutId) {
    Cut cut = cuts.remove(new Name(group, cutId));
    if (cut == null) {
      return;
    }
    cut.appointment.cancel();
    cut.appointment
        .kept()
        .thenAccept(kept -> {
          try {
            kept.close();
          } catch (IOException e) {
            log.warn("group {}: a backup's cut stays until the next start", group, e);
          }
        })
        .exceptionally(e -> null);
  }

  /** Lets go of what nobody has asked for in a long time; called now and then. */
  public void tidy() {
    cuts.forEach((name, cut) -> {
      boolean forgotten;
      synchronized (cut) {
        forgotten = cut.readers == 0 && System.nanoTime() - cut.askedNanos > FORGOTTEN.toNanos();
      }
      if (forgotten) {
        log.warn("group {}: nobody has asked for a backup's cut for {}", name.group, FORGOTTEN);
        drop(name.group, name.cutId);
      }
    });
  }

  @Override
  public void close() {
    List.copyOf(cuts.keySet()).forEach(name -> drop(name.group, name.cutId));
  }
}
