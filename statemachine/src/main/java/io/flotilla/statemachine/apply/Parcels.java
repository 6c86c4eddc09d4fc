package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.Parcel;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.TreeMap;
import java.util.zip.CRC32C;

/**
 * Bytes that arrive over several entries, until the entry that uses them: large commands, and large
 * records of slots that move here.
 *
 * <p>Only the leader that began a command's parcel has its client, so such parcels end with the
 * term; and when they are left alone for {@link #ABANDONED_MILLIS} of machine time.
 */
final class Parcels implements HeadPart {
  /** The number of the parcel of a move, which outlives terms. */
  static final long OF_MOVE = 0;

  private static final long ABANDONED_MILLIS = 60_000;

  private final NavigableMap<Long, Gathered> parcels = new TreeMap<>();
  private final Queue<Gathered> awaitedFromSnapshot = new ArrayDeque<>();

  private static final class Gathered {
    final List<ByteString> pieces = new ArrayList<>();
    final CRC32C checksum = new CRC32C();
    long touchedMillis;

    void add(ByteString piece) {
      pieces.add(piece);
      piece.asReadOnlyByteBufferList().forEach(checksum::update);
    }
  }

  /** Takes the piece if it is the next one; a parcel with a gap is given up. */
  void add(long number, int place, ByteString piece, long nowMillis) {
    Gathered known = parcels.get(number);
    if (place == (known == null ? 0 : known.pieces.size())) {
      add(number, piece, nowMillis);
    } else {
      parcels.remove(number);
    }
  }

  void add(long number, ByteString piece, long nowMillis) {
    Gathered parcel = parcels.computeIfAbsent(number, first -> new Gathered());
    parcel.add(piece);
    parcel.touchedMillis = nowMillis;
  }

  /** Takes a parcel out; empty if there is none. */
  ByteString take(long number) {
    Gathered parcel = parcels.remove(number);
    return parcel == null ? ByteString.EMPTY : ByteString.copyFrom(parcel.pieces);
  }

  void endTerm() {
    parcels.tailMap(OF_MOVE, false).clear();
  }

  void dropAbandoned(long nowMillis) {
    if (!parcels.isEmpty()) {
      parcels
          .tailMap(OF_MOVE, false)
          .values()
          .removeIf(parcel -> nowMillis - parcel.touchedMillis > ABANDONED_MILLIS);
    }
  }

  /** All pieces, in the order of a snapshot. */
  List<ByteString> pieces() {
    return parcels.values().stream().flatMap(parcel -> parcel.pieces.stream()).toList();
  }

  @Override
  public void save(ShardHead.Builder head) {
    parcels.forEach((number, parcel) ->
        head.addParcels(
            Parcel.newBuilder()
                .setNumber(number)
                .setPieces(parcel.pieces.size())
                .setChecksum((int) parcel.checksum.getValue())
                .setTouchedMillis(parcel.touchedMillis)));
  }

  @Override
  public void restore(ShardHead head) {
    for (Parcel saved : head.getParcelsList()) {
      Gathered parcel = new Gathered();
      parcel.touchedMillis = saved.getTouchedMillis();
      parcels.put(saved.getNumber(), parcel);
      awaitedFromSnapshot.addAll(Collections.nCopies(saved.getPieces(), parcel));
    }
  }

  /** The snapshot's next piece. */
  void restorePiece(byte[] piece) {
    Gathered parcel = awaitedFromSnapshot.poll();
    if (parcel == null) {
      throw new CorruptException("the snapshot has a piece of no parcel");
    }
    parcel.add(UnsafeByteOperations.unsafeWrap(piece));
  }
}
