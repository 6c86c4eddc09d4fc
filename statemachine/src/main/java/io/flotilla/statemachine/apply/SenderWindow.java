package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.List;

/**
 * Records the outcome of each of one sender's forwarded commands, from the sender's floor on.
 *
 * <pre>
 *          floor                        end
 *   never run │ RAN RAN · SKIPPED · RAN │ not applied        · is not applied
 * </pre>
 *
 * <p>The outcomes are stored in a ring that is indexed by the command's number.
 */
final class SenderWindow {
  /** The outcome of a command. Snapshots store the code. */
  enum Outcome {
    NOT_APPLIED(0),
    RAN(1),
    /** It ran, and the rest of its run is skipped. */
    ENDED_RUN(2),
    SKIPPED(3);

    private final byte code;

    Outcome(int code) {
      this.code = (byte) code;
    }
  }

  private static final List<Outcome> BY_CODE = List.of(Outcome.values());
  private static final int MIN_CAPACITY = 64;

  /** A larger ring is released once it is empty. */
  private static final int MAX_IDLE_CAPACITY = 4096;

  private byte[] ring = new byte[MIN_CAPACITY];
  private long floor;

  /** One past the highest number with an outcome; at least the floor. */
  private long end;

  /** Restores a window from its floor and the result of {@link #outcomes}. */
  static SenderWindow of(long floor, ByteString outcomes) {
    if (floor < 0 || outcomes.size() > ShardStateMachine.SENDER_WINDOW) {
      throw new CorruptException("snapshot header contains an invalid sender");
    }
    SenderWindow window = new SenderWindow();
    window.raiseFloor(floor);
    for (int i = 0; i < outcomes.size(); i++) {
      int code = outcomes.byteAt(i);
      if (code < 0 || code >= BY_CODE.size()) {
        throw new CorruptException("snapshot header contains unknown command outcome " + code);
      }
      window.set(floor + i, BY_CODE.get(code));
    }
    return window;
  }

  long floor() {
    return floor;
  }

  /** Forgets the outcomes below this number. The floor never decreases. */
  void raiseFloor(long newFloor) {
    if (newFloor <= floor) {
      return;
    }
    for (long number = floor; number < Math.min(newFloor, end); number++) {
      ring[indexOf(number)] = Outcome.NOT_APPLIED.code;
    }
    floor = newFloor;
    end = Math.max(end, floor);
    if (end == floor && ring.length > MAX_IDLE_CAPACITY) {
      ring = new byte[MIN_CAPACITY];
    }
  }

  /** Whether an outcome can be recorded for this number. */
  boolean covers(long number) {
    return number >= floor && number - floor < ShardStateMachine.SENDER_WINDOW;
  }

  Outcome get(long number) {
    return number < floor || number >= end
        ? Outcome.NOT_APPLIED
        : BY_CODE.get(ring[indexOf(number)]);
  }

  /** Records the outcome of a number that the window {@link #covers}. */
  void set(long number, Outcome outcome) {
    if (number - floor >= ring.length) {
      byte[] larger = new byte[2 * Integer.highestOneBit((int) (number - floor))];
      for (long each = floor; each < end; each++) {
        larger[(int) each & (larger.length - 1)] = ring[indexOf(each)];
      }
      ring = larger;
    }
    ring[indexOf(number)] = outcome.code;
    end = Math.max(end, number + 1);
  }

  /** The size of a ring that a burst has enlarged; 0 for an ordinary one. */
  int enlargedBytes() {
    return ring.length > MAX_IDLE_CAPACITY ? ring.length : 0;
  }

  /** The outcome codes from the floor on. */
  ByteString outcomes() {
    byte[] codes = new byte[(int) (end - floor)];
    for (int i = 0; i < codes.length; i++) {
      codes[i] = ring[indexOf(floor + i)];
    }
    return UnsafeByteOperations.unsafeWrap(codes);
  }

  private int indexOf(long number) {
    return (int) number & (ring.length - 1);
  }
}
