package io.flotilla.search.request;

import io.flotilla.search.common.DocumentAddress;
import io.flotilla.search.common.Parts;
import io.flotilla.search.document.Layout;
import io.flotilla.search.expression.Datum;
import io.flotilla.search.match.Ranking;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.reply.Reply;
import java.util.Iterator;
import java.util.function.IntFunction;
import org.apache.lucene.util.BytesRef;

/**
 * A result of FT.SEARCH on its way from a shard.
 *
 * @param rank the value by which it is sorted
 * @param distance missing without KNN
 * @param fields nil unless the content came with the row
 */
record SearchRow(
    DocumentAddress address, String key, Datum rank, Datum distance, double score, Reply fields) {
  private static final DocumentAddress NOWHERE = new DocumentAddress(-1, -1);

  // The kinds of packed value.
  private static final int MISSING = 0;
  private static final int NUMBER = 1;
  private static final int TEXT = 2;

  /** The form of level 5, which has the content. */
  static Reply encode(Ranking.Ranked ranked, Datum distance, Reply fields) {
    return Reply.array(
        Reply.bulk(Layout.text(ranked.key())),
        ranked.value().encode(),
        distance.encode(),
        Datum.of(ranked.score()).encode(),
        fields);
  }

  static SearchRow decode(Reply row) {
    IntFunction<Datum> at = index -> Datum.decode(Parts.at(row, index));
    return new SearchRow(
        NOWHERE,
        at.apply(0).text(),
        at.apply(1),
        at.apply(2),
        at.apply(3).number(),
        Parts.at(row, 4));
  }

  /** Appends the form without content. Most such rows are only skipped, so they share an array. */
  static void pack(Ranking.Ranked ranked, Datum distance, ByteSink sink) {
    BytesRef key = ranked.key();
    sink.varint(ranked.number()).block(key.bytes, key.offset, key.length);
    pack(ranked.value(), sink);
    pack(distance, sink);
    pack(ranked.score() == 0 ? Datum.None.MISSING : Datum.of(ranked.score()), sink);
  }

  private static void pack(Datum value, ByteSink sink) {
    if (value instanceof Datum.Numeric(double number)) {
      sink.u8(NUMBER).u64(Double.doubleToLongBits(number));
    } else if (value.exists()) {
      sink.u8(TEXT).block(Ascii.bytes(value.text()));
    } else {
      sink.u8(MISSING);
    }
  }

  /** Reads the packed rows of a part as they are needed. */
  static Iterator<SearchRow> unpack(int part, Reply packed) {
    ByteSource source = new ByteSource(((Reply.Bulk) packed).bytes());
    return new Iterator<>() {
      @Override
      public boolean hasNext() {
        return source.remaining() > 0;
      }

      @Override
      public SearchRow next() {
        DocumentAddress address = new DocumentAddress(part, (int) source.varint());
        String key = Ascii.text(source.block());
        Datum rank = value(source);
        Datum distance = value(source);
        Datum score = value(source);
        return new SearchRow(
            address, key, rank, distance, score.exists() ? score.number() : 0, Reply.NIL);
      }
    };
  }

  private static Datum value(ByteSource source) {
    return switch (source.u8()) {
      case NUMBER -> Datum.of(Double.longBitsToDouble(source.u64()));
      case TEXT -> Datum.of(Ascii.text(source.block()));
      default -> Datum.None.MISSING;
    };
  }

  /** The heap size without the fields. */
  long bytes() {
    return ResultsReply.RESULT_BYTES + rank.bytes() + key.length();
  }
}
