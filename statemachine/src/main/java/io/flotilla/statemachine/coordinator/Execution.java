package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.coordinator.AttemptFailed.Cause;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.ValueTransfer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the commands of one attempt. A call whose keys fit one shard is evaluated there. Any other
 * is {@linkplain Rewrites rewritten} or, in general, runs here on its gathered values, and each key
 * that it changes returns to its owner. Scripts run here, and their calls follow the same rules.
 */
final class Execution implements AutoCloseable {
  private static final Reply.Error SWAP_ACROSS_SHARDS =
      new Reply.Error(
          "CROSSSLOT SWAPDB cannot be part of a request across shards. The request was not run");

  final Attempt attempt;
  final DeterministicRandom seeds;

  /** Whether it repeats a blocking command. Then only data of the awaited type ends the wait. */
  final boolean hasWaited;

  /** The positions of the items that no single shard could have run. */
  final BitSet spanningItems = new BitSet();

  /** Whether it has failed, and not because of a wrong prediction. */
  boolean hasFinalError;

  /** The smallest COUNT of the next SCAN that continues an iteration. */
  long minScanCount;

  private final CommandTable table;
  private final Shards shards;
  private final CoordinatedRequest request;
  private final Members members;

  /** The work that each finished item has done on this node. */
  private final long[] localSteps;

  private final Rewrites rewrites = new Rewrites(this);
  private final ScriptSources sources;
  private @Nullable Workspace workspace;
  private @Nullable Supplier<Reply> environment;
  private boolean hasEnvironment;
  private boolean itemBegun;
  private boolean inScript;
  private long itemMillis;
  private int position;
  private @Nullable Predictor predictor;
  private Scope scope;

  Execution(
      CommandTable table,
      Shards shards,
      CoordinatedRequest request,
      Attempt attempt,
      Members members,
      boolean hasWaited,
      long randomSeed) {
    this.table = table;
    this.shards = shards;
    this.request = request;
    this.attempt = attempt;
    this.members = members;
    this.localSteps = new long[request.items().size()];
    this.hasWaited = hasWaited;
    this.seeds = new DeterministicRandom(randomSeed);
    this.sources = new ScriptSources(attempt, this::workspace);
    this.scope = request.items().getFirst().scope();
  }

  /** Makes the calls return predicted replies. */
  private void predict() {
    requestEnvironment();
    for (CoordinatedRequest.Item each : request.items()) {
      ReplyRecorder.commandsOf(each.item()).forEach(sources::prefetch);
    }
    predictor = new Predictor(table, shards, attempt, this::workspaceWithEnvironment);
    attempt.predictor = predictor;
  }

  /** Returns the reply to each item. They are valid only if the attempt commits. */
  List<Reply> run(boolean predicts) {
    Iterator<Supplier<Reply>> watched = checkWatchedKeys().iterator();
    if (predicts) {
      predict();
    }
    List<Supplier<Reply>> replies = new ArrayList<>();
    for (CoordinatedRequest.Item each : request.items()) {
      scope = each.scope();
      attempt.beginItem(position);
      Reply known = request.isGroup() ? replyWithoutRunning(each.item(), watched) : null;
      replies.add(known == null ? runItem(each.item()) : known(known));
      endItem();
    }
    attempt.lockKeysByName();
    List<Reply> results = await(replies);
    attempt.lockKeysByName(); // A reply may have needed further calls.
    attempt.runRound();
    return results;
  }

  /** Queues a check of each key that a member of a group has watched. */
  private List<Supplier<Reply>> checkWatchedKeys() {
    List<Supplier<Reply>> checks = new ArrayList<>(0);
    for (int i = 0; request.isGroup() && checks.size() < request.watchShards().size(); i++) {
      for (BatchItem.Watched each : Footprint.watchedBy(request.items().get(i).item())) {
        checks.add(attempt.checkWatched(each, request.watchShards().get(checks.size())));
      }
    }
    return checks;
  }

  /** Returns null if the current member of a group runs. Takes the checks of its watched keys. */
  private @Nullable Reply replyWithoutRunning(BatchItem item, Iterator<Supplier<Reply>> checks) {
    Set<DatabaseKey> watched = new TreeSet<>();
    boolean hasChanged = false;
    for (BatchItem.Watched each : Footprint.watchedBy(item)) {
      watched.add(new DatabaseKey(each.database(), each.key()));
      hasChanged |= checks.next().get().equals(Reply.ZERO);
    }
    // Only the next group can tell whether an earlier member's write has changed a watched key.
    if (members.replyWithoutRunning(position) == null
        && !hasChanged
        && (isBudgetSpent() || (!watched.isEmpty() && attempt.awaited.hasWritten(watched)))) {
      members.postpone(position);
    }
    Reply known = members.replyWithoutRunning(position);
    return known == null && hasChanged ? Reply.NIL_ARRAY : known;
  }

  /** A group does about as much work as one log entry, because it holds its locks meanwhile. */
  private boolean isBudgetSpent() {
    long local = 0;
    long atLeaders = 0;
    for (int i = 0; i < position; i++) {
      local += localSteps[i];
      atLeaders += attempt.stepsOf(i);
    }
    long spent = local + Math.max(atLeaders, predictor == null ? 0 : predictor.steps());
    long budget =
        hasEnvironment
            ? Math.min(EntryBudget.DEFAULT_STEPS, workspace().maxSteps() / 2)
            : EntryBudget.DEFAULT_STEPS;
    return local + atLeaders > 0 && spent > budget;
  }

  private Supplier<Reply> runItem(BatchItem item) {
    shards.count(Shards.Event.EXECUTION);
    List<Supplier<Reply>> replies = new ArrayList<>();
    ReplyRecorder.commandsOf(item).forEach(argv -> replies.add(runCommand(item, argv)));
    return item instanceof BatchItem.Transaction
        ? () -> Reply.array(await(replies))
        : replies.getFirst();
  }

  /**
   * Returns the failure of the attempt for that of the current item alone. A group goes on without
   * the item. An item that one shard could run must try that, because the limits differ there.
   *
   * @param isLimit whether it has exceeded a limit that it also has outside a group
   */
  private AttemptFailed itemFailed(AttemptFailed failure, boolean isLimit) {
    Reply.Error error = isLimit && failure.reason instanceof Cause.Rejected it ? it.error() : null;
    boolean isFinal = error != null && (!request.isGroup() || attempt.spansShards());
    if (isFinal && predictor != null && !shards.isOverdue()) {
      attempt.runRound(); // The item need not run again if its predictions were right.
      hasFinalError = true;
    }
    if (!request.isGroup()) {
      return failure;
    }
    if (error != null && isFinal && (predictor == null || hasFinalError)) {
      members.fail(position, request.items().get(position).replyFor(error));
    } else {
      members.runAlone(position);
    }
    return new AttemptFailed(new Cause.MemberLeft());
  }

  private void endItem() {
    spanningItems.set(position, attempt.spansShards());
    if (itemBegun) {
      if (workspace().hasReadTime()) {
        attempt.time.usedClock(itemMillis);
      }
      itemBegun = false;
    }
    if (workspace != null) {
      localSteps[position] = workspace.steps();
      workspace.end();
    }
    position++;
  }

  static List<Reply> await(List<Supplier<Reply>> replies) {
    return replies.stream().map(Supplier::get).toList();
  }

  /** What the request must wait for if these are its replies; null if they are final. */
  @Nullable Wait waitAfter(List<Reply> replies) {
    boolean foundNothing =
        replies.getFirst() instanceof Reply.Nil || replies.getFirst() instanceof Reply.NilArray;
    return isBlocking() && foundNothing ? rewrites.lastWait() : null;
  }

  boolean isBlocking() {
    return request.kind() == CoordinatedRequest.Kind.BLOCKING;
  }

  /** The work of an item so far, here and at the leaders. */
  long stepsOf(int item) {
    long local = item == position && workspace != null ? workspace.steps() : localSteps[item];
    return local + attempt.stepsOf(item);
  }

  /** All work so far, that of predictions included. */
  long steps() {
    return IntStream.range(0, localSteps.length).mapToLong(this::stepsOf).sum()
        + (predictor == null ? 0 : predictor.steps());
  }

  private Supplier<Reply> runCommand(BatchItem item, byte[][] argv) {
    if (DatabaseArguments.isSelect(argv) && scope.isPlain()) {
      return known(select(argv));
    }
    Command command = table.find(argv);
    if (command == null || command.body() instanceof Command.Body.Node) {
      Reply reply = begin(item).callNodeCommand(argv);
      return known(
          checked(
              reply != null
                  ? reply
                  : RedisErrors.notForShard(
                      command == null ? Ascii.text(argv[0]) : command.fullName())));
    }
    if (command.runsScript()) {
      List<DatabaseKey> declared = CommandKeys.of(scope.database(), command, argv);
      attempt.declare(
          declared.isEmpty()
              ? Databases.anchorSlot(scope.database())
              : declared.getFirst().owningSlot());
      return known(runScript(item, argv));
    }
    if (command.coverage() == Coverage.ANY_SHARD || command.coverage() == Coverage.ALL_SHARDS) {
      return runKeyless(item, command, argv);
    }
    if (item instanceof BatchItem.Single && Routing.flushesShards(command, scope.database())) {
      return call(scope.database(), command, argv);
    }
    Reply.Error rejection = rejection(command, argv);
    if (rejection != null) {
      throw itemFailed(AttemptFailed.rejected(rejection), false);
    }
    return call(scope.database(), command, argv);
  }

  private Reply select(byte[][] argv) {
    try {
      scope = scope.withDatabase(DatabaseArguments.require(new Arguments(argv), 1));
      return Reply.OK;
    } catch (CommandException rejected) {
      return rejected.reply();
    }
  }

  private boolean allowsUnnamedKeys() {
    return scope.isPlain() && attempt.placement().featureLevel() >= FeatureLevel.UNNAMED_KEYS;
  }

  /** Returns null if the command can be part of this request. */
  private Reply.@Nullable Error rejection(Command command, byte[][] argv) {
    if (allowsUnnamedKeys()) {
      if (command.coverage() == Coverage.NAMED_DATABASES) {
        return SWAP_ACROSS_SHARDS;
      }
      // A group would hold a database for the duration of all its items.
      if (SortPatterns.isSort(command)
          || (DatabaseCalls.handles(command) && request.kind() != CoordinatedRequest.Kind.GROUP)) {
        return null;
      }
    }
    String option = SortPatterns.firstOption(command, argv);
    if (option == null
        && !command.coverage().hasUnnamedKeys()
        && command.coverage() != Coverage.NAMED_DATABASES) {
      return null;
    }
    return new Reply.Error(
        "CROSSSLOT "
            + (option == null
                ? "'" + command.fullName() + "'"
                : "The " + option + " option of SORT")
            + " uses keys that it does not name, so it cannot be part of a request across slots. Send it separately, or use a hash tag");
  }

  // ---------------------------------------------------------------- scripts

  private Supplier<Reply> runKeyless(BatchItem item, Command command, byte[][] argv) {
    if (command.fullName().equals("script|exists")) {
      return known(sources.exist(argv));
    }
    if (!command.writes()) {
      return attempt.read(List.of(), newCall(scope.database(), argv));
    }
    Reply reply = checked(begin(item).call(scope, new BatchItem.Single(argv)));
    if (!(reply instanceof Reply.Error)) {
      sources.changed(command, reply);
      attempt.writeToHome(newCall(scope.database(), argv));
    }
    return known(reply);
  }

  private Reply runScript(BatchItem item, byte[][] argv) {
    requestEnvironment();
    byte[][] runnable = sources.resolve(argv);
    if (runnable == null) {
      return ScriptRunner.NO_SCRIPT;
    }
    Reply reply =
        checked(
            begin(item)
                .call(scope, new BatchItem.Single(runnable, attempt.isOverLimit(), item.caller())));
    sources.cacheAtHome();
    return reply;
  }

  private Reply callFromScript(int database, Command command, byte[][] argv) {
    Reply.Error rejection = rejection(command, argv);
    if (rejection != null
        && (request.kind() == CoordinatedRequest.Kind.GROUP || allowsUnnamedKeys())) {
      throw itemFailed(AttemptFailed.rejected(rejection), false); // This discards its writes.
    }
    if (rejection != null) {
      return rejection;
    }
    if (stepsOf(position) > workspace().maxSteps()) {
      throw itemFailed(AttemptFailed.rejected(Meter.tooMuchWork(workspace().maxSteps())), true);
    }
    inScript = true;
    try {
      return attempt.withTemporaryReplies(true, () -> call(database, command, argv).get());
    } finally {
      inScript = false;
    }
  }

  /** A limit fails the whole item, which has changed nothing so far. */
  private Reply checked(Reply reply) {
    if (workspace().exceedsLimit()) {
      Reply.Error error =
          reply instanceof Reply.Error it ? it : Meter.replyTooLarge(shards.memoryBytes());
      throw itemFailed(attempt.overLimit(error), true);
    }
    return reply;
  }

  private Workspace workspace() {
    if (workspace == null) {
      workspace = shards.takeWorkspace();
    }
    return workspace;
  }

  void requestEnvironment() {
    if (environment == null) {
      environment = attempt.read(List.of(), workspace().environmentQuery());
    }
  }

  Workspace workspaceWithEnvironment() {
    requestEnvironment();
    if (!hasEnvironment) {
      workspace().setEnvironment(requireNonNull(environment).get());
      hasEnvironment = true;
    }
    return workspace();
  }

  private Workspace begin(BatchItem item) {
    Workspace ready = workspaceWithEnvironment();
    if (!itemBegun) {
      itemBegun = true;
      itemMillis = attempt.time.millis();
      ready.begin(
          item,
          itemMillis * 1000
              + Math.min(attempt.microsOfMilli, 1000L - request.items().size())
              + position,
          seeds.next(),
          shards.memoryBytes(),
          new ScriptObserver(
              request.observer().ofItem(position),
              argv -> attempt.writeToHome(newCall(Databases.FIRST, argv))),
          this::callFromScript);
    }
    return ready;
  }

  // ---------------------------------------------------------------- calls

  private Supplier<Reply> call(int database, Command command, byte[][] argv) {
    if (DatabaseCalls.handles(command)) {
      return known(new DatabaseCalls(this, database).run(command, argv));
    }
    if (SortPatterns.firstOption(command, argv) == null) {
      return callOnNamedKeys(database, command, argv);
    }
    Permissions caller = request.items().get(position).item().caller();
    PatternSort sort = new PatternSort(this, database, shards.memoryBytes());
    return known(attempt.withTemporaryReplies(inScript, () -> sort.run(caller, command, argv)));
  }

  private Supplier<Reply> callOnNamedKeys(int database, Command command, byte[][] argv) {
    List<DatabaseKey> keys = CommandKeys.of(database, command, argv);
    if (keys.isEmpty()) {
      return known(runWithoutKeys(database, argv));
    }
    if (!scope.isPlain() && keys.stream().anyMatch(key -> key.database() != Databases.FIRST)) {
      return known(
          Reply.error(
              command.fullName().equals("move")
                  ? "ERR MOVE is not allowed in cluster mode"
                  : DatabaseArguments.OUT_OF_RANGE.text()));
    }
    boolean fits = Routing.fitOneShard(attempt.placement(), keys, separatesSlots(command));
    // A blocking command may have to wait even if a slot move has brought its keys together.
    Supplier<Reply> rewritten =
        fits && !command.has(CommandFlag.BLOCKING)
            ? null
            : rewrites.rewrite(database, command, argv, keys);
    if (rewritten != null) {
      return rewritten;
    }
    return fits
        ? send(command, keys, newCall(database, argv), false)
        : known(
            attempt.withTemporaryReplies(
                inScript, () -> new Gathering(this, shards).run(database, command, argv, keys)));
  }

  /** A slot export cannot replay a write that also uses other slots. */
  boolean separatesSlots(Command command) {
    return command.writes() && attempt.placement().separatesSlots();
  }

  /** Queues a command whose keys fit one shard. */
  Supplier<Reply> send(int database, byte[]... argv) {
    return send(newCall(database, argv), false);
  }

  /** The same, for a call that may have to succeed for the request to commit. */
  Supplier<Reply> send(Operation.Call call, boolean mustSucceed) {
    Command command = requireNonNull(ValueTransfer.find(table, call.argv()));
    return send(command, CommandKeys.of(call.database(), command, call.argv()), call, mustSucceed);
  }

  private Supplier<Reply> send(
      Command command, List<DatabaseKey> keys, Operation.Call call, boolean mustSucceed) {
    return command.writes() ? attempt.write(keys, call, mustSucceed) : attempt.read(keys, call);
  }

  Operation.Call newCall(int database, byte[][] argv) {
    return new Operation.Call(database, seeds.next(), inScript, argv, null);
  }

  /** The reply that a command has if none of its keys exists, such as a syntax error. */
  Reply runWithoutKeys(int database, byte[][] argv) {
    Workspace.Result result =
        workspace()
            .run(
                new Operation.Call(database, 0, true, argv, null),
                List.of(),
                1,
                shards.memoryBytes());
    return replyOf(result);
  }

  Reply replyOf(Workspace.Result result) {
    if (result.exceedsLimit()) {
      throw attempt.overLimit(
          result.reply() instanceof Reply.Error error
              ? error
              : Meter.replyTooLarge(shards.memoryBytes()));
    }
    return result.reply();
  }

  /** Runs a command here on these values. It can only fail by exceeding a limit. */
  Workspace.Result runOn(List<Workspace.Stored> values, int database, byte[][] argv) {
    Workspace.Result result =
        workspaceWithEnvironment()
            .run(
                newCall(database, argv),
                values,
                attempt.time.earliestMillis(),
                shards.memoryBytes());
    if (replyOf(result) instanceof Reply.Error error) {
      throw AttemptFailed.rejected(error);
    }
    return result;
  }

  static Supplier<Reply> known(Reply reply) {
    return () -> reply;
  }

  @Override
  public void close() {
    attempt.predictor = null;
    if (predictor != null) {
      predictor.close();
    }
    if (workspace != null) {
      workspace.end();
      shards.release(workspace);
    }
  }
}
