package io.flotilla.node.search;

import io.flotilla.node.clusterwide.ClusterWideCommand;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.resp.Protocol;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRegistry;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.CommandRunner.Ordering;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.transactions.Listings;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The commands that read an index. Any node handles them for the whole cluster, at either port. */
final class QueryCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          spec("FT.SEARCH index query [option [option ...]]", "1.0.0")
              .summary("Returns the documents that match a query.")
              .complexity("O(N) where N is the number of matches"),
          spec("FT.AGGREGATE index query [option [option ...]]", "1.1.0")
              .summary("Groups, transforms and sorts the documents that match a query.")
              .complexity("O(N) where N is the number of matches"),
          spec("FT.HYBRID index SEARCH query VSIM field vector [option [option ...]]", "8.4.0")
              .level(FeatureLevel.SEARCH_ROUNDS)
              .summary("Combines the results of a query with the nearest vectors.")
              .complexity("O(N) where N is the number of matches of both searches"),
          spec("FT.GET index document", "1.0.0")
              .level(FeatureLevel.SEARCH_ROUNDS)
              .summary("Returns the fields of a document.")
              .complexity("O(N) where N is the number of shards"),
          spec("FT.MGET index document [document ...]", "1.0.0")
              .level(FeatureLevel.SEARCH_ROUNDS)
              .summary("Returns the fields of several documents.")
              .complexity("O(N) where N is the number of documents"),
          spec("FT.INFO index", "1.0.0")
              .summary("Returns the definition and statistics of an index.")
              .complexity("O(N) where N is the number of shards"),
          spec("FT.TAGVALS index field", "1.0.0")
              .summary("Returns the distinct values of a tag field.")
              .complexity("O(N) where N is the number of values"),
          spec("FT.CURSOR action index cursor [COUNT count]", "1.1.0")
              .summary("Reads (READ) or deletes (DEL) the remaining rows of an aggregation.")
              .complexity("O(N) where N is the number of rows"));

  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration CURSOR_TIMEOUT =
      Cursors.READ_TIMEOUT.plus(SearchCalls.CURSOR_MEMORY_WAIT).plusSeconds(2);
  private static final int MAX_ECHOED_NAME = 256;

  private final NodeSearch search;
  private final MetadataEditor metadata;

  /** A command, with the state of its session when it started. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Call(
      Command command,
      byte[][] argv,
      Permissions permissions,
      boolean resp3,
      String libraryName,
      Listings listings,
      BooleanSupplier isAbandoned) {}

  QueryCommands(NodeSearch search, MetadataEditor metadata) {
    this.search = search;
    this.metadata = metadata;
  }

  private static CommandSpec spec(String syntax, String since) {
    return CommandSpec.node(syntax)
        .since(since)
        .level(FeatureLevel.SEARCH)
        .flags(CommandFlag.READONLY);
  }

  void bind(CommandRegistry.Bindings bindings) {
    for (String name : List.of("ft.search", "ft.aggregate", "ft.hybrid", "ft.info", "ft.tagvals")) {
      bindings.run(name, new Runner(call -> query(call, call.argv, call.resp3), search.catalog()));
    }
    bindings.run("ft.get", new Runner(call -> lookUp(call).getFirst(), search.catalog()));
    bindings.run("ft.mget", new Runner(call -> Reply.array(lookUp(call)), search.catalog()));
    bindings.run("ft.cursor", new Runner(this::cursor, null));
    search.calls.serve(
        SearchCalls.Service.CURSOR,
        (body, memory) ->
            search.cursors.read(
                new Cursors.Owner(Ascii.text(body.block()), body.varint()),
                body.signed(),
                body.signed(),
                body.u8() == 1));
  }

  /** The keys that can be documents of an index. It may have any if this node does not know it. */
  private record Documents(@Nullable Index index) implements Predicate<byte[]> {
    @Override
    public boolean test(byte[] key) {
      return index == null || index.definition().covers(key);
    }
  }

  /**
   * Starts after the connection's earlier commands have ended, and holds back its later ones.
   *
   * @param catalog null if the command reads no current documents
   */
  private record Runner(Function<Call, Reply> work, @Nullable IndexCatalog catalog)
      implements CommandRunner {
    @Override
    public @Nullable Predicate<byte[]> keysReadInExec(ClientRequest queued) {
      return catalog == null
          ? null
          : new Documents(catalog.find(Ascii.text(queued.arguments()[1])));
    }

    @Override
    public void run(Session session, ClientRequest request) {
      runInExec(session, request, request);
    }

    /**
     * The transaction's writes have been committed by now. Those that follow affect no document.
     */
    @Override
    public void runInExec(Session session, ClientRequest request, ReplyCallback callback) {
      Abandonment abandonment =
          session.feature(
              Abandonment.class,
              unused -> new Abandonment(session.context()::nanoTime, session::isDraining));
      Call call =
          new Call(
              request.entry().command(),
              request.arguments(),
              session.context().registry().authenticator().permissions(session),
              session.client().protocol() == Protocol.RESP3,
              session.client().libraryName(),
              session.context().listings(),
              session.isInTransaction()
                  ? abandonment.beginInTransaction(session.requests(), session.isClosed())
                  : abandonment.begin(session.isClosed()));
      long startNanos = session.context().nanoTime();
      new ClusterWideCommand(target(), argv -> work.apply(call))
          .start(
              session,
              call.argv,
              reply -> {
                request.addExecutionTime(session.context().nanoTime() - startNanos);
                callback.complete(reply);
              });
    }

    @Override
    public Target target() {
      return Target.NODE;
    }

    @Override
    public Ordering ordering() {
      return Ordering.IN_ORDER;
    }
  }

  private List<Reply> lookUp(Call call) {
    return DocumentLookup.run(call.argv, argv -> query(call, argv, /* resp3= */ false));
  }

  private Reply query(Call call, byte[][] argv, boolean resp3) {
    try {
      return queryOnce(call, argv, resp3);
    } catch (CommandException e) {
      if (!e.reply().equals(QueryCall.INDEX_CHANGED)) {
        throw e;
      }
      var unused = metadata.latest(new RetryBudget(TIMEOUT));
      return queryOnce(call, argv, resp3);
    }
  }

  private Reply queryOnce(Call call, byte[][] argv, boolean resp3) {
    Index index = resolve(call, call.argv[1]);
    return new ClusterQuery(search, call.listings, index, argv, call.isAbandoned)
        .run(call.permissions.user(), resp3);
  }

  private Index resolve(Call call, byte[] argument) {
    String name = Ascii.text(argument);
    Index index = search.catalog().find(name);
    if (index == null) {
      var unused = metadata.latest(new RetryBudget(TIMEOUT));
      index = search.catalog().find(name);
    }
    if (index == null) {
      throw new CommandException(
          call.command.fullName().equals("ft.info")
              ? MissingIndex.error(call.libraryName)
              : name.substring(0, Math.min(name.length(), MAX_ECHOED_NAME)) + ": no such index");
    }
    index.requireAccess(call.permissions, call.command, call.argv, false);
    return index;
  }

  private Reply cursor(Call call) {
    long count = cursorCount(call.argv);
    long id = number(call.argv[3], "Bad cursor ID");
    long indexId = resolve(call, call.argv[2]).id();
    LongFunction<ByteSink> body =
        rows ->
            new ByteSink(64)
                .block(Ascii.bytes(call.permissions.user()))
                .varint(indexId)
                .signed(id)
                .signed(rows)
                .u8(call.resp3 ? 1 : 0);
    for (NodeId node : search.nodes()) {
      Reply reply = Cursors.mayHave(node, id) ? readCursorOn(node, body, count) : Reply.NIL;
      if (!reply.equals(Reply.NIL)) {
        return reply;
      }
    }
    throw new CommandException(
        count == Cursors.DELETE ? "Cursor does not exist" : "Cursor not found, id: " + id);
  }

  /** Rows may be lost with a failed call, so the error is not one that clients retry. */
  private Reply readCursorOn(NodeId node, LongFunction<ByteSink> body, long count) {
    try {
      return callCursor(node, body.apply(count));
    } catch (CommandException e) {
      if (e.reply().code().equals("OOM")) {
        // The rows may have been read but not sent, and the next read must not skip them.
        var unused = callCursor(node, body.apply(Cursors.DELETE));
      }
      throw e;
    }
  }

  private Reply callCursor(NodeId node, ByteSink body) {
    try (Reservation memory = search.memory.new Reservation()) {
      Reply reply =
          search.calls.call(node, SearchCalls.Service.CURSOR, body, CURSOR_TIMEOUT, memory);
      if (reply == null) {
        throw new CommandException(Cursors.LOST);
      }
      return reply;
    }
  }

  private static long cursorCount(byte[][] argv) {
    String action = Ascii.text(argv[1]).toUpperCase(Locale.ROOT);
    if (argv.length == 4 && (action.equals("READ") || action.equals("DEL"))) {
      return action.equals("DEL") ? Cursors.DELETE : 0;
    }
    if (argv.length == 6
        && action.equals("READ")
        && Ascii.text(argv[4]).equalsIgnoreCase("COUNT")) {
      return number(argv[5], "Bad value for COUNT");
    }
    throw new CommandException(
        "Syntax error: expected READ index cursor [COUNT count], or DEL index cursor");
  }

  private static long number(byte[] argument, String error) {
    String text = Ascii.text(argument);
    if (!text.matches("\\d{1,18}")) {
      throw new CommandException(error);
    }
    return Long.parseLong(text);
  }
}
