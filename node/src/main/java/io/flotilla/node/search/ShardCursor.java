package io.flotilla.node.search;

import io.flotilla.node.work.Computation;
import io.flotilla.search.request.Answers;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Map;

/** A cursor whose rows are on this node, and whose content is in the shards' views. */
record ShardCursor(SearchResult.Cursor rows, long requestBytes, OpenViews views, SearchCalls calls)
    implements Cursors.Rows {
  @Override
  public Reply read(Cursors.Read read, long cursorId) {
    SearchResult.Deferred next = rows.read(read.count(), cursorId, read.resp3());
    PendingParts parts =
        new PendingParts(calls, read.memory(), read.deadlineNanos(), read.isAbandoned());
    List<Reply> contents =
        Answers.contents(
            next.documents(),
            Map.of(),
            wanted -> views.fetch(wanted, /* isLast= */ false, parts, holder -> true));
    RequestLimits limits =
        new RequestLimits(System::nanoTime, read.deadlineNanos(), read.memory()::add);
    return Computation.call(
        read.memory().bytes() + rows.bytes(), () -> next.completion().apply(contents, limits));
  }

  @Override
  public boolean isExhausted() {
    return rows.isExhausted();
  }

  @Override
  public long bytes() {
    return requestBytes + rows.bytes();
  }

  @Override
  public long maxIdleMillis() {
    return rows.maxIdleMillis();
  }

  @Override
  public void close() {
    views.close();
  }
}
