package io.flotilla.node.rdbimport;

import com.google.protobuf.ByteString;
import io.flotilla.node.consensus.Failure;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.Strand;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.proto.nodes.LoadCommand;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.PayloadFormats;
import io.flotilla.statemachine.rdb.RestoreMeter;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.MigrationFence;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Executes import work on the shard's leader, acting as a connection without a socket.
 *
 * <p>It submits requests through its own strand like any client, so the same guarantees hold: every
 * reply comes from the state machine, and every failure states whether the command may have been
 * executed (docs/internals/replication.md#writes).
 */
public final class LocalImportExecutor {
  /** Values are only read and discarded, so any hash key works. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  private static final LoadOutcome OK =
      LoadOutcome.newBuilder().setVerdict(LoadVerdict.LOAD_VERDICT_DONE).addNumbers(0).build();

  /** A request and its outcome: a reply or a failure. */
  private static final class PendingRequest extends Request {
    private final CompletableFuture<Object> outcome = new CompletableFuture<>();

    /** The database of a read. A write to another database than 0 is a transaction with SELECT. */
    private final int database;

    PendingRequest(Command command, byte[][] argv, Kind kind, int database) {
      super(kind, command, argv);
      this.database = database;
    }

    PendingRequest(BatchItem.Transaction transaction) {
      super(transaction);
      this.database = Databases.FIRST;
    }

    @Override
    protected Scope scope() {
      return database == Databases.FIRST
          ? Scope.CLUSTER
          : new Scope(database, Scope.Mode.PLAIN_SPLIT);
    }

    @Override
    protected void onReply(Reply reply) {
      outcome.complete(reply);
    }

    @Override
    protected void failed(Failure failure) {
      outcome.complete(failure);
    }
  }

  private final LoadFences fences = new LoadFences();

  /**
   * Executes the work on this node's replica and waits; returns one outcome per work item.
   *
   * @param loop a connection event loop, the same in every call
   * @param table the command table
   */
  public LoadResponse run(
      LocalShard shard,
      ConnectionLoop loop,
      CommandTable table,
      LoadRequest request,
      Duration timeout)
      throws InterruptedException {
    List<List<PendingRequest>> all =
        request.getWorkList().stream().map(work -> toRequests(table, work)).toList();
    all.forEach(work -> work.getFirst().setMigrationRun(request.getMigrationRun()));
    loop.execute(() -> {
      Strand strand = fences.admit(shard, loop, request);
      if (strand == null) {
        Failure stale = new Failure.NotReady("the shard has a new leader or a newer fencing token");
        all.forEach(work -> work.forEach(pending -> pending.failed(stale)));
        return;
      }
      for (List<PendingRequest> work : all) {
        work.forEach(strand::submit); // the proposer's own limits reject any excess
      }
    });
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    if (!all.isEmpty()) { // Replies arrive in order, so this thread is woken only once.
      await(all.getLast().getLast(), deadlineNanos);
    }
    LoadResponse.Builder b = LoadResponse.newBuilder().setSupportsFences(true);
    for (int i = 0; i < all.size(); i++) {
      b.addOutcomes(outcome(request.getWork(i), all.get(i), deadlineNanos));
    }
    loop.execute(fences::releaseIdle);
    return b.build();
  }

  private static LoadOutcome outcome(
      LoadWork work, List<PendingRequest> requests, long deadlineNanos)
      throws InterruptedException {
    Object first = await(requests.getFirst(), deadlineNanos);
    if (work.getRead()) {
      return readOutcome(first);
    }
    return requests.size() == 1
        ? writeOutcome(work, first)
        : compareOutcome(work, List.of(first, await(requests.getLast(), deadlineNanos)));
  }

  private static Object await(PendingRequest pending, long deadlineNanos)
      throws InterruptedException {
    try {
      long remainingNanos = Math.max(1, deadlineNanos - System.nanoTime());
      return pending.outcome.get(remainingNanos, TimeUnit.NANOSECONDS);
    } catch (TimeoutException e) {
      return new Failure.Unknown("timed out waiting for the reply");
    } catch (ExecutionException e) {
      throw new AssertionError("the future never completes exceptionally", e);
    }
  }

  private static List<PendingRequest> toRequests(CommandTable table, LoadWork work) {
    int database = work.getDatabase();
    if (database < 0 || database >= Databases.COUNT) {
      throw new IllegalArgumentException("invalid database in import request");
    }
    if (work.getCommandsCount() == 0) {
      byte[] key = ImportBatch.bytes(work.getCompare());
      return List.of(
          read(table, database, ImportBatch.command(ImportBatch.arg("DUMP"), key)),
          read(table, database, ImportBatch.command(ImportBatch.arg("PEXPIRETIME"), key)));
    }
    if (work.getRead()) {
      byte[][] argv = argv(work.getCommands(0));
      if (!command(table, argv).has(CommandFlag.READONLY)) {
        throw new IllegalArgumentException("a read in an import request is not read-only");
      }
      return List.of(read(table, database, argv));
    }
    List<byte[][]> commands = commands(work);
    if (commands.size() == 1) {
      byte[][] argv = commands.getFirst();
      return List.of(new PendingRequest(command(table, argv), argv, Request.Kind.WRITE, database));
    }
    commands.forEach(argv -> command(table, argv));
    return List.of(new PendingRequest(new BatchItem.Transaction(List.of(), commands)));
  }

  /** The commands of a write, after a SELECT unless it is for database 0. */
  static List<byte[][]> commands(LoadWork work) {
    List<byte[][]> commands = new ArrayList<>(work.getCommandsCount() + 1);
    if (work.getDatabase() != Databases.FIRST) {
      commands.add(
          ImportBatch.command(ImportBatch.arg("SELECT"), ImportBatch.arg(work.getDatabase())));
    }
    work.getCommandsList().forEach(command -> commands.add(argv(command)));
    return commands;
  }

  private static PendingRequest read(CommandTable table, int database, byte[][] argv) {
    return new PendingRequest(command(table, argv), argv, Request.Kind.READ, database);
  }

  private static Command command(CommandTable table, byte[][] argv) {
    Command command = BulkLoadCommands.find(table, argv, FeatureLevel.NEWEST);
    if (command == null) {
      throw new IllegalArgumentException("unknown command in import request");
    }
    return command;
  }

  private static byte[][] argv(LoadCommand command) {
    byte[][] argv = new byte[command.getArgumentsCount()][];
    for (int i = 0; i < argv.length; i++) {
      argv[i] = ImportBatch.bytes(command.getArguments(i));
    }
    return argv;
  }

  private static LoadOutcome.Builder failedOutcome(Failure failure) {
    return LoadOutcome.newBuilder()
        .setVerdict(
            failure.definitelyNotApplied()
                ? LoadVerdict.LOAD_VERDICT_NOT_DONE
                : LoadVerdict.LOAD_VERDICT_UNKNOWN)
        .setError(describe(failure));
  }

  private static String describe(Failure failure) {
    return switch (failure) {
      case Failure.NotLeader n -> "the contacted node is not the shard's leader";
      case Failure.NotReady n -> n.reason();
      case Failure.Overloaded o -> o.reason();
      case Failure.TooLarge t -> t.reason();
      case Failure.NotOwned n -> "slot " + n.slot() + " belongs to another shard";
      case Failure.Unknown u -> u.reason();
      case Failure.Unconfirmed u -> u.reason();
    };
  }

  /** Converts the reply or failure of a write into an outcome. */
  static LoadOutcome writeOutcome(LoadWork work, Object outcome) {
    if (Reply.OK.equals(outcome)) {
      return OK;
    }
    if (MigrationFence.STALE_RUN.equals(outcome)) {
      return failedOutcome(new Failure.NotReady("the migration has ended or was taken over"))
          .build();
    }
    if (outcome instanceof Failure failure) {
      return failedOutcome(failure).build();
    }
    LoadOutcome.Builder b = LoadOutcome.newBuilder().setVerdict(LoadVerdict.LOAD_VERDICT_DONE);
    if (outcome instanceof Reply.Array array) {
      int selects = work.getDatabase() == Databases.FIRST ? 0 : 1;
      array.elements().stream()
          .skip(selects)
          .forEach(isBulkLoad(work) ? each -> flatten(b, each) : each -> add(b, each));
    } else {
      add(b, (Reply) outcome);
    }
    return b.build();
  }

  private static boolean isBulkLoad(LoadWork work) {
    return BulkLoadCommands.find(
            ImportBatch.command(work.getCommands(0).getArguments(0).toByteArray()))
        != null;
  }

  /** Converts the reply or failure of a read into an outcome. */
  static LoadOutcome readOutcome(Object outcome) {
    if (outcome instanceof Failure failure) {
      return failedOutcome(failure).build();
    }
    LoadOutcome.Builder b = LoadOutcome.newBuilder().setVerdict(LoadVerdict.LOAD_VERDICT_DONE);
    flatten(b, (Reply) outcome);
    return b.build();
  }

  private static void flatten(LoadOutcome.Builder b, Reply reply) {
    switch (reply) {
      case Reply.Array array -> array.elements().forEach(each -> flatten(b, each));
      case Reply.Bulk bulk -> b.addStrings(ByteString.copyFrom(bulk.bytes()));
      default -> add(b, reply);
    }
  }

  private static void add(LoadOutcome.Builder b, Reply reply) {
    b.addNumbers(reply instanceof Reply.Int number ? number.value() : 0);
    if (reply instanceof Reply.Error error && b.getError().isEmpty()) {
      b.setError(RedisErrors.withoutExecAbort(error).text());
    }
  }

  /** Converts the replies to DUMP and PEXPIRETIME into an outcome. */
  static LoadOutcome compareOutcome(LoadWork work, List<Object> outcomes) {
    for (Object outcome : outcomes) {
      if (outcome instanceof Failure failure) {
        return failedOutcome(failure).build();
      }
    }
    LoadOutcome.Builder b = LoadOutcome.newBuilder().setVerdict(LoadVerdict.LOAD_VERDICT_DONE);
    if (outcomes.get(0) instanceof Reply.Nil) {
      return b.build();
    }
    b.setExists(true);
    if (outcomes.get(1) instanceof Reply.Int expiresAt) {
      b.setDeadlineMillis(expiresAt.value());
    }
    if (outcomes.get(0) instanceof Reply.Bulk dumped) {
      byte[] fingerprint =
          ValueFingerprint.of(
              decode(dumped.bytes()), work.getHorizonMillis(), work.getAsReplicated());
      b.setFingerprint(ByteString.copyFrom(fingerprint));
    } else if (outcomes.get(0) instanceof Reply.Error tooLarge) {
      b.setError(tooLarge.text());
    }
    return b.build();
  }

  /** Returns the fingerprint of the value in a DUMP payload. */
  static byte[] fingerprint(byte[] payload) {
    return ValueFingerprint.of(decode(payload));
  }

  private static Value decode(byte[] payload) {
    try {
      return DumpPayload.restore(
              payload,
              payload.length,
              PayloadFormats.ANY_VERSION,
              ModuleTypes.ALL,
              ANY_HASH,
              EncodingLimits.DEFAULT,
              RestoreMeter.UNLIMITED)
          .value();
    } catch (CorruptException e) {
      throw new AssertionError("locally created payload is corrupt", e);
    }
  }
}
