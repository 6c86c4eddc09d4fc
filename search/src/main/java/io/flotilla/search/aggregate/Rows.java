package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.DocumentAddress;
import io.flotilla.search.expression.Datum;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/** Operations on rows. A row is an array with a column for each property of the whole pipeline. */
final class Rows {
  /** The column that orders ties: the key, or the position after an earlier sort or grouping. */
  static final int ORDER = 0;

  private Rows() {}

  static Datum[] empty(int width) {
    Datum[] row = new Datum[width];
    Arrays.fill(row, Datum.None.MISSING);
    return row;
  }

  /** The last column has a document's number, and the client's node adds its part. */
  static void addPart(Datum[] row, int part) {
    row[row.length - 1] = Datum.of(row[row.length - 1].number() + part * 0x1p32);
  }

  static DocumentAddress address(Datum[] row) {
    long address = (long) row[row.length - 1].number();
    return new DocumentAddress((int) (address >> Integer.SIZE), (int) address);
  }

  static long bytes(Datum[] row) {
    long bytes = Datum.OVERHEAD_BYTES;
    for (Datum value : row) {
      bytes += value.bytes();
    }
    return bytes;
  }

  static Reply encode(Collection<Datum> values, Budget budget) {
    Reply encoded = Reply.array(values.stream().map(Datum::encode).toList());
    budget.hold(ReplySize.of(encoded));
    return encoded;
  }

  static List<Datum> decode(Reply encoded) {
    return Datum.decode(encoded).items();
  }
}
