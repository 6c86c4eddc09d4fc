package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.snapshot.MoveState.Phase;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Walk;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.snapshot.LeavingKeys;
import io.flotilla.statemachine.snapshot.MoveRecords;
import io.flotilla.statemachine.snapshot.MoveRecords.Call;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Slots as steps for another shard's log: their keys as of one moment, then each write to them
 * since, until they are frozen.
 *
 * <p>Writes travel as calls, so a hot collection of a million members travels once. Calls and not
 * entries, because scripts, served waiters and WATCH depend on more than the slots. What expires
 * needs no word: it does at the destination by the calls' times.
 *
 * <p>No state: it lives on one replica, and a lost one means a new migration. On the shard's loop.
 */
public final class SlotExport {
  /** The most content of one step; any log takes it. */
  private static final int STEP_BYTES = 768 * 1024;

  /** The most writes that are kept for the destination. */
  private static final long TAIL_BYTES = 64 << 20;

  private static final int AROUND_ARGUMENT_BYTES = 32;

  private final long number;
  private final SlotSet slots;
  private final ShardState state;
  private final LeavingKeys keys = new LeavingKeys();
  private final Walk walk;
  private final Queue<Call> tail = new ArrayDeque<>();
  private final SortedSet<String> scriptsThere = new TreeSet<>();
  private ByteString unsent = ByteString.EMPTY;
  private boolean keysLeft = true;
  private boolean scriptsLeft;
  private long tailBytes;
  private long sequence;
  private @Nullable String failure;

  /** The writes to the slots cannot be followed any more. */
  public static final class Broken extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** Says why. */
    public Broken(String why) {
      super(why);
    }
  }

  SlotExport(long number, SlotSet slots, ShardState state) {
    this.number = number;
    this.slots = slots;
    this.state = state;
    this.walk =
        Objects.requireNonNull(state.databases().at(Databases.FIRST).beginWalk(slots, keys));
    if (!isFrozen() && !slots.stream().allMatch(state.ownership::owns)) {
      fail("the shard does not serve the slots yet");
    }
  }

  /** The destination's first step. */
  public MoveStep opening() {
    return MoveStep.newBuilder()
        .setNumber(number)
        .setOpen(
            MoveStep.Open.newBuilder()
                .addAllSlots(EntryCodec.ranges(slots))
                .addAllSettings(EntryCodec.settings(state.settings.values())))
        .build();
  }

  /** The destination needs none of these scripts. */
  public SlotExport without(List<String> digests) {
    scriptsThere.addAll(digests);
    return this;
  }

  /**
   * The destination's next step, of about so many bytes. Once the slots are frozen and nothing is
   * left, it seals the copy.
   *
   * @throws Broken if the export has failed
   */
  public MoveStep next(int aboutBytes) {
    if (failure != null) {
      throw new Broken(failure);
    }
    if (unsent.isEmpty()) {
      unsent = records(aboutBytes);
    }
    ByteString content = unsent.substring(0, Math.min(unsent.size(), STEP_BYTES));
    unsent = unsent.substring(content.size());
    MoveStep.Copy.Builder copy =
        MoveStep.Copy.newBuilder()
            .setSequence(++sequence)
            .setContent(content)
            .setChecksum(checksum(content))
            .setUnfinished(!unsent.isEmpty() || keys.isWithinRecord());
    if (!backlog().hasKeys() && tail.isEmpty() && isFrozen()) {
      copy.setSealedAtMillis(state.moving.now().getFrozenAtMillis());
    }
    return MoveStep.newBuilder().setNumber(number).setCopy(copy).build();
  }

  private ByteString records(int aboutBytes) {
    ByteSink sink = new ByteSink(keysLeft ? aboutBytes + aboutBytes / 4 : 1024);
    // Else one large key behind the other would gather at the destination until the last.
    boolean finishesRecord = keys.isWithinRecord();
    while (keysLeft && sink.size() < aboutBytes && (!finishesRecord || keys.isWithinRecord())) {
      keysLeft = keys.next(walk, sink);
    }
    if (!keysLeft) {
      for (Script script : state.scripts.all()) {
        if (sink.size() < aboutBytes && scriptsThere.add(script.sha1())) {
          MoveRecords.script(script.text(), sink);
        }
      }
      scriptsLeft = sink.size() >= aboutBytes;
      while (sink.size() < aboutBytes && !tail.isEmpty()) {
        tailBytes -= bytesOf(tail.element());
        MoveRecords.call(tail.remove(), sink);
      }
    }

    if (!keys.isWithinRecord()) {
      MoveRecords.end(sink);
    }
    return UnsafeByteOperations.unsafeWrap(sink.array(), 0, sink.size());
  }

  /**
   * What is still to go.
   *
   * @param hasKeys whether anything of the first moment is, or the rest of a large record
   * @param writesBytes the memory of the writes since
   */
  public record Backlog(boolean hasKeys, long writesBytes) {}

  /** What is still to go. */
  public Backlog backlog() {
    return new Backlog(failure != null || keysLeft || scriptsLeft || !unsent.isEmpty(), tailBytes);
  }

  private boolean isFrozen() {
    return state.moving.is(number, Phase.PHASE_FROZEN);
  }

  void called(Command command, Call call) {
    int[] places = command.keyPlaces(call.argv());
    if (failure != null || places == null) {
      return;
    }
    int ours = 0;
    for (int place : places) {
      ours += slots.has(HashSlot.of(call.argv()[place])) ? 1 : 0;
    }
    if (ours == 0) {
      return;
    }
    tail.add(call);
    tailBytes += bytesOf(call);
    if (ours < places.length) {
      fail("a script has written across slots of which only some move");
    } else if (tailBytes > TAIL_BYTES) {
      fail("the slots are written faster than they are copied");
    }
  }

  private static long bytesOf(Call call) {
    long bytes = 0;
    for (byte[] argument : call.argv()) {
      bytes += AROUND_ARGUMENT_BYTES + argument.length;
    }
    return bytes;
  }

  void fail(String why) {
    if (failure == null) {
      failure = why;
      tail.clear();
      walk.close();
    }
  }

  static int checksum(ByteString content) {
    CRC32C checksum = new CRC32C();
    content.asReadOnlyByteBufferList().forEach(checksum::update);
    return (int) checksum.getValue();
  }
}
