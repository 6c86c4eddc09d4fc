package io.flotilla.search.request;

import io.flotilla.search.aggregate.ResultRows;
import io.flotilla.search.common.ArgumentCursor;
import io.flotilla.search.common.Page;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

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

  private final ResultRows result;
  private final Options options;
  private final long bytes;
  private int position;

  RowCursor(ResultRows result, Options options) {
    this.result = result;
    this.options = options;
    this.bytes = result.bytes();
  }

  @Override
  public SearchResult.Deferred read(long count, long cursorId, boolean resp3) {
    long rows = Math.min(count == 0 ? options.count : count, result.size() - position);
    Page page = new Page(position, position + (int) rows);
    return new SearchResult.Deferred(
        result.documents(page),
        (contents, limits) -> {
          List<Reply> printed = result.print(page, contents, limits.newBudget());
          position = page.end();
          return Reply.array(
              ResultsReply.ofRows(result.total(), printed, resp3),
              Reply.integer(isExhausted() ? 0 : cursorId));
        });
  }

  @Override
  public boolean isExhausted() {
    return position == result.size();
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
