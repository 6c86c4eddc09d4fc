package io.flotilla.search.request;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Parts;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.match.Scores;
import io.flotilla.search.match.ShardSearch;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * One question of the client's node to every shard about a {@link RowRequest}.
 *
 * <pre>
 *   answer := [statistics, result, [number, content, ...], holdsView]
 * </pre>
 *
 * <p>A shard with few rows adds their content while that is small, which saves a call. If any
 * content remains, it keeps its view until that has been fetched.
 *
 * @param statistics those of the whole index; if empty, the shard scores with its own
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record Round(boolean counts, boolean selects, long[] statistics) {
  private static final int MAX_INLINED_ROWS = 32;
  private static final int MAX_INLINED_BYTES = 24 << 10;

  // The elements of an answer.
  static final int STATISTICS = 0;
  static final int RESULT = 1;
  static final int INLINED = 2;
  private static final int HOLDS_VIEW = 3;

  /** Whether the shard must keep the view of this answer. */
  public static boolean holdsView(Reply answer) {
    return Parts.at(answer, HOLDS_VIEW).equals(Reply.ONE);
  }

  /** Whether the shards have already worked on its search. */
  public boolean followsAnother() {
    return !counts && statistics.length > 0;
  }

  /** Computes a shard's answer, as if the documents of the excluded slots did not exist. */
  public Reply answer(RowRequest request, IndexView view, SlotSet excluded, RequestLimits limits)
      throws IOException {
    Budget budget = limits.newBudget();
    long[] own = counts ? request.scoring().count(view, budget) : new long[0];
    Reply counted = Reply.array(LongStream.of(own).mapToObj(Reply::integer).toList());
    if (!selects) {
      return Reply.array(counted, Reply.NIL, Reply.EMPTY_ARRAY, Reply.ZERO);
    }
    Scores scores =
        new Scores(
            request.scoring(), statistics.length > 0 ? statistics : own, /* isLevel5= */ false);
    ShardSearch shard = new ShardSearch(request.definition(), view, excluded, budget).with(scores);
    RowRequest.Selected selected = request.select(shard, /* defers= */ true);
    int[] documents = selected.documents();
    List<Reply> inlined =
        documents.length <= MAX_INLINED_ROWS && !request.hasCursor()
            ? inline(request, shard, IntStream.of(documents).sorted().toArray())
            : List.of();
    return Reply.array(
        counted,
        selected.result(),
        Reply.array(inlined),
        inlined.size() < 2 * documents.length ? Reply.ONE : Reply.ZERO);
  }

  /** Stops as soon as the content that was read suggests that not all of it is small. */
  private static List<Reply> inline(RowRequest request, ShardSearch shard, int[] documents)
      throws IOException {
    List<Reply> inlined = new ArrayList<>();
    long[] bytes = {0};
    shard.revisit(
        documents,
        hit -> {
          if (bytes[0] * documents.length <= (long) MAX_INLINED_BYTES * (inlined.size() / 2)
              && !hit.document().mayBeLarge()) {
            inlined.add(Reply.integer(hit.number()));
            inlined.add(request.content(hit, shard.budget()));
            bytes[0] += ReplySize.of(inlined.getLast());
          }
        });
    return bytes[0] > MAX_INLINED_BYTES ? List.of() : inlined;
  }

  /** Appends it to a call. */
  public void encode(ByteSink sink) {
    sink.u8(counts ? 1 : 0).u8(selects ? 1 : 0).varint(statistics.length);
    LongStream.of(statistics).forEach(sink::varint);
  }

  /** Reverses {@link #encode}. */
  public static Round decode(ByteSource source) {
    boolean counts = source.u8() == 1;
    boolean selects = source.u8() == 1;
    long[] statistics = new long[source.count(1)];
    Arrays.setAll(statistics, i -> source.varint());
    return new Round(counts, selects, statistics);
  }
}
