package io.flotilla.search.request;

import io.flotilla.search.aggregate.Pipeline;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;

/** The rows of an aggregation with WITHCURSOR, and the position of the next one. */
final class RowCursor implements SearchResult.Cursor {
  private static final long DEFAULT_COUNT = 1000;
  private static final long MAX_IDLE_MILLIS = 300_000;

  record Options(long count, long maxIdleMillis) {
    static Options parse(ArgumentCursor in) {
      long count = DEFAULT_COUNT;
      long maxIdleMillis = MAX_IDLE_MILLIS;
      while (true) {
        if (in.accept("COUNT")) {
          count = in.nextLong(1);
        } else if (in.accept("MAXIDLE")) {
          maxIdleMillis = Math.min(in.nextLong(1), MAX_IDLE_MILLIS);
        } else {
          return new Options(count, maxIdleMillis);
        }
      }
    }
  }

  private final Pipeline.Result result;
  private final Options options;
  private final long bytes;
  private int position;

  RowCursor(Pipeline.Result result, Options options) {
    this.result = result;
    this.options = options;
    this.bytes = ReplySize.of(Reply.array(result.rows()));
  }

  @Override
  public Reply read(long count, long cursorId, boolean resp3) {
    int from = position;
    position += (int) Math.min(count == 0 ? options.count : count, result.rows().size() - from);
    Reply rows = ResultsReply.ofRows(result.total(), result.rows().subList(from, position), resp3);
    return Reply.array(rows, Reply.integer(isExhausted() ? 0 : cursorId));
  }

  @Override
  public boolean isExhausted() {
    return position == result.rows().size();
  }

  @Override
  public long bytes() {
    return bytes;
  }

  @Override
  public long maxIdleMillis() {
    return options.maxIdleMillis;
  }
}
