package io.flotilla.node.search;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.search.PendingParts.Callee;
import io.flotilla.node.search.QueryCall.Part;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.transactions.Listings;
import io.flotilla.node.transactions.Listings.Listing;
import io.flotilla.node.work.Computation;
import io.flotilla.search.common.DocumentAddress;
import io.flotilla.search.query.QueryOptions;
import io.flotilla.search.request.Answers;
import io.flotilla.search.request.Round;
import io.flotilla.search.request.RowRequest;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.ListingStamp;
import io.flotilla.statemachine.transactions.Stamping;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One query on the client's node. In each round it asks each shard's leader for the slots that it
 * expects there, and asks again for those that were not served. Each slot thus contributes exactly
 * once, and continuous slot moves cannot starve the query.
 */
final class ClusterQuery {
  private static final int MAX_REQUEST_BYTES = 2 << 20;

  /** The longest varint of an argument's length. */
  private static final int LENGTH_BYTES = 4;

  private final NodeSearch search;
  private final @Nullable Listings listings;
  private final Index index;
  private final long version;
  private final byte[][] argv;
  private final BooleanSupplier isAbandoned;
  private final long startNanos = System.nanoTime();
  private long timeoutMillis = QueryOptions.DEFAULT_TIMEOUT_MILLIS;

  /**
   * Prepares a query on an index that was found in the current metadata or an earlier version.
   *
   * @param listings null if it may see part of a transaction across shards
   */
  ClusterQuery(
      NodeSearch search,
      @Nullable Listings listings,
      Index index,
      byte[][] argv,
      BooleanSupplier isAbandoned) {
    if (Arrays.stream(argv).mapToLong(each -> LENGTH_BYTES + each.length).sum()
        > MAX_REQUEST_BYTES) {
      throw new CommandException("The query and its arguments are larger than 2 MiB");
    }
    this.search = search;
    this.listings = listings;
    this.index = index;
    this.version = search.catalog().current().version();
    this.argv = argv;
    this.isAbandoned = isAbandoned;
  }

  /** Blocks until it has the reply, or throws the client's error. A cursor belongs to the user. */
  Reply run(String user, boolean resp3) {
    while (true) {
      try {
        return search.memory.run(this::deadlineNanos, memory -> runOnce(memory, user, resp3));
      } catch (CommandException e) {
        if (!e.reply().equals(OpenViews.LOST) || System.nanoTime() - deadlineNanos() >= 0) {
          throw e;
        }
      }
    }
  }

  private long deadlineNanos() {
    return startNanos + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
  }

  private Reply runOnce(Reservation memory, String user, boolean resp3) {
    ClusterView cluster = search.routes().view();
    boolean isLevel5 = cluster.featureLevel() < FeatureLevel.SEARCH_ROUNDS;
    SearchRequest request =
        Computation.call(
            QueryCall.bytes(argv),
            () -> SearchRequest.parse(index.definition(), argv, isLevel5, memory::add));
    timeoutMillis = request.timeoutMillis();
    long requestBytes = memory.bytes();
    Attempt attempt = new Attempt(memory, deadlineNanos(), isAbandoned);
    try (OpenViews views = new OpenViews(search.calls)) {
      SearchResult result;
      Map<DocumentAddress, Reply> inlined = Map.of();
      if (request instanceof RowRequest rows && !isLevel5) {
        boolean hasOneShard = cluster.shardsWithSlots().size() == 1;
        List<Reply> answers =
            search.statistics.select(
                rows,
                index.id(),
                hasOneShard,
                round -> {
                  memory.resize(requestBytes);
                  return ask(round, views, attempt);
                });
        inlined = Answers.inlined(answers);
        result =
            attempt.compute(limits -> rows.merge(Answers.results(answers), true, resp3, limits));
      } else {
        List<Reply> parts = ask(null, views, attempt);
        result = attempt.compute(limits -> request.merge(parts, resp3, limits));
      }
      return switch (result) {
        case SearchResult.Complete complete -> complete.reply();
        case SearchResult.Deferred deferred ->
            views.complete(deferred, inlined, /* isLast= */ true, attempt, this::isLeader);
        case SearchResult.Cursor rows -> {
          // From here on, only the request and the cursor's rows are needed.
          memory.resize(requestBytes + rows.bytes());
          yield search.cursors.open(
              new Cursors.Owner(user, index.id()), rows, views, resp3, attempt);
        }
      };
    }
  }

  /** Repeats a round until it shows no part of a transaction. Mere counts only affect scores. */
  private List<Reply> ask(@Nullable Round round, OpenViews views, Attempt attempt) {
    if (listings == null || !listings.isAvailable() || (round != null && !round.selects())) {
      return askOnce(round, null, views, attempt);
    }
    long bytesBefore = attempt.memory().bytes();
    try (Listing listing = listings.begin(index.id())) {
      while (true) {
        listing.beginAttempt().join();
        List<Reply> results = askOnce(round, listing, views, attempt);
        if (listing.endAttempt()) {
          return results;
        }
        if (attempt.remainingNanos() <= listing.backoffNanos()) {
          throw new CommandException(Listings.NOT_WHOLE);
        }
        attempt.memory().resize(bytesBefore);
        LockSupport.parkNanos(listing.backoffNanos());
      }
    }
  }

  /** Returns parts that cover each slot once. Their views replace those of an earlier round. */
  private List<Reply> askOnce(
      @Nullable Round round, @Nullable Listing listing, OpenViews views, Attempt attempt) {
    Stamping stamping = listing == null ? Stamping.NONE : listing.stamping();
    views.close();
    List<Reply> results = new ArrayList<>();
    SlotSet[] missing = {SlotSet.ALL};
    BooleanSupplier askLeaders =
        () -> {
          attempt.requireClient();
          PendingParts parts = new PendingParts(search.calls, attempt);
          try {
            RouteTable table = search.routes();
            for (Callee callee : callLeaders(table, round, stamping, missing[0], parts, attempt)) {
              Part part = parts.await(callee, this::isLeader);
              if (!part.slots().isEmpty()) {
                if (round != null && Round.holdsView(part.result())) {
                  views.add(results.size(), callee);
                }
                ListingStamp stamp = part.stamp();
                if (listing != null && stamp != null) {
                  listing.add(requireNonNull(table.view().shard(callee.group())).id(), stamp);
                }
                results.add(part.result());
                missing[0] = missing[0].minus(part.slots());
              }
            }
          } finally {
            parts.cancel();
          }
          return missing[0].isEmpty();
        };
    if (!new RetryBudget(Duration.ofNanos(attempt.remainingNanos())).retryUntil(askLeaders)) {
      throw new CommandException(
          "CLUSTERDOWN No leader served hash slot "
              + missing[0].first()
              + " before the search timed out");
    }
    return results;
  }

  private List<Callee> callLeaders(
      RouteTable table,
      @Nullable Round round,
      Stamping stamping,
      SlotSet missing,
      PendingParts parts,
      Attempt attempt) {
    List<Callee> callees = new ArrayList<>();
    for (ClusterView.Shard shard : table.view().shardsWithSlots()) {
      SlotSet slots = QueryCall.slotsOf(shard.slots()).intersection(missing);
      NodeId leader = table.leader(shard);
      if (leader != null && !slots.isEmpty()) {
        long id = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
        QueryCall call =
            new QueryCall(
                shard.group(),
                index.id(),
                version,
                attempt.remainingNanos(),
                slots,
                argv,
                id,
                round);
        callees.add(new Callee(shard.group(), leader, id));
        parts.start(callees.getLast(), SearchCalls.Service.ofQuery(stamping), call.encode());
      }
    }
    return callees;
  }

  private boolean isLeader(Callee callee) {
    RouteTable table = search.routes();
    ClusterView.Shard shard = table.view().shard(callee.group());
    return shard != null && callee.node().equals(table.leader(shard));
  }
}
