package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DeterministicRandom;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.RecordedReplies;
import io.flotilla.statemachine.log.RecordedReplies.Recorded;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects the {@link RecordedReplies} of one batch on the leader, without changing its state.
 *
 * <p>The node answers a script's literal calls directly. Other calls are found by a {@link DryRun},
 * which is valid only for the current state, so its item must be the first of the entry.
 */
public final class ReplyRecorder {
  /** Limit for an entry, which holds the idle times of about 100,000 keys. */
  private static final long MAX_BYTES = 1280 << 10;

  /** Upper bound on the encoded size apart from the replies. */
  private static final int HEADER_BYTES = 16;

  /** Upper bound on the size of the mark of a retry, which is added even to a full entry. */
  private static final int RETRY_MARK_BYTES = 16;

  /** The work of a node's reply or of preparing a dry run. */
  private static final int SETUP_STEPS = 20_000;

  /** The place of an item. */
  public enum Placement {
    ANYWHERE,
    FIRST,
    LATER_ENTRY
  }

  final CallForecast forecast;
  final ShardState state;
  final EntryBudget budget;
  final long nowMillis;
  final StateMachineObserver node;
  final long nowMicros;
  private final long maxBytes;
  private final List<Recorded> replies = new ArrayList<>();
  private final Map<Long, Reply> nodeReplies = new TreeMap<>();

  /** The scripts that earlier items of the batch will have cached, by SHA1. */
  private final Map<String, Script> loaded = new TreeMap<>();

  private final Map<String, Script> libraries = new TreeMap<>();
  private final ByteSink encoded = new ByteSink(64);
  private long bytes = HEADER_BYTES;
  private long steps;
  private long dryRunSeed;
  private boolean firstUsesKeys;

  ReplyRecorder(
      CallForecast forecast,
      ShardState state,
      StateMachineObserver node,
      EntryBudget budget,
      long nowMicros,
      long maxBytes) {

    this.forecast = forecast;
    this.state = state;
    this.node = node;
    this.budget = budget;
    this.nowMicros = nowMicros;
    this.nowMillis = nowMicros / 1000;
    this.maxBytes = Math.min(maxBytes, MAX_BYTES);
  }

  /** Returns the commands of an item that is not chunked. */
  public static List<byte[][]> commandsOf(BatchItem item) {
    return switch (item) {
      case BatchItem.Single single -> Collections.singletonList(single.argv());
      case BatchItem.LocalRead read -> Collections.singletonList(read.argv());
      case BatchItem.Transaction transaction -> transaction.commands();
      case BatchItem.Forwarded forwarded -> commandsOf(forwarded.item());
      case BatchItem.Chunked chunked -> List.of();
    };
  }

  /**
   * Records the replies for the next item. The first item is never left for a later entry.
   *
   * @param mayBeFirst whether it may run before the items that were added earlier
   * @param usesKeys whether it counts as an access to its keys
   */
  public Placement add(BatchItem item, boolean mayBeFirst, boolean usesKeys) {
    return add(item, mayBeFirst, usesKeys, /* isRetry= */ false);
  }

  /** Like {@link #add}, for an item that was deferred because it lacked a subscriber count. */
  public Placement addRetry(BatchItem item, boolean mayBeFirst, boolean usesKeys) {
    return add(item, mayBeFirst, usesKeys, /* isRetry= */ true);
  }

  private Placement add(BatchItem item, boolean mayBeFirst, boolean usesKeys, boolean isRetry) {
    if (steps > budget.steps() || (!replies.isEmpty() && bytes > maxBytes / 2)) {
      return Placement.LATER_ENTRY;
    }
    Scope scope = scopeOf(item);
    boolean certain = isRetry;
    boolean possible = false;
    for (byte[][] argv : commandsOf(item)) {
      Command command = find(argv);
      certain |= command != null && CallForecast.inspectsAccess(command);
      certain |= CallForecast.loadsCommand(argv);
      Script script = command == null ? null : scriptOf(command, argv);
      if (command != null && script != null && command.runsScript()) {
        CallForecast.Calls calls = forecast.callsOf(script);
        calls.literal.forEach(call -> recordLiteral(scope, call));
        // Even for a library: only the first item is sure to take the path of its dry run.
        certain |=
            calls.needsDryRun || (calls.computesCommand && calls.namesObject && calls.namesAccess);
        possible |= calls.computesCommand && (calls.hasWord || CallForecast.passesCommand(argv));
      }
    }
    boolean canBeFirst = mayBeFirst && dryRunSeed == 0;
    if (certain && !canBeFirst) {
      return Placement.LATER_ENTRY;
    }
    if (!certain && !possible) {
      return Placement.ANYWHERE;
    }
    if (isRetry) {
      replies.add(new Recorded(ReplicaLocalValues.RETRY_MARK, Reply.ZERO));
      bytes += RETRY_MARK_BYTES;
    }
    DryRun run = new DryRun(this, canBeFirst ? DryRun.Purpose.RECORD : DryRun.Purpose.DETECT);
    run.run(item, scope, usesKeys);
    steps += SETUP_STEPS + run.steps();
    if (!certain && !run.neededReplies()) {
      return Placement.ANYWHERE;
    }
    if (canBeFirst) {
      dryRunSeed = entrySeed();
      firstUsesKeys = usesKeys;
    }
    return canBeFirst ? Placement.FIRST : Placement.LATER_ENTRY;
  }

  private static Scope scopeOf(BatchItem item) {
    return item instanceof BatchItem.Forwarded forwarded ? forwarded.scope() : Scope.CLUSTER;
  }

  /**
   * Whether a script of the item may use a subscriber count that an entry lacks if it lists only
   * the channels among the keys and arguments.
   */
  public boolean usesUnlistedCount(BatchItem item, boolean listsAllPatterns) {
    for (byte[][] argv : commandsOf(item)) {
      Command command = find(argv);
      Script script = command != null && command.runsScript() ? scriptOf(command, argv) : null;
      CallForecast.Calls calls = script == null ? null : forecast.callsOf(script);
      if (calls != null && (listsAllPatterns ? calls.computesChannel : calls.usesCount)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Records the subscriber counts for the first items of the entry. They share one dry run, because
   * a channel's name may come from an earlier item's write.
   *
   * @return how many of them it could predict, which is at least one
   */
  public int recordCounts(List<BatchItem> items) {
    dryRunSeed = entrySeed();
    DryRun run = new DryRun(this, DryRun.Purpose.COUNT);
    int predicted = 0;
    do {
      BatchItem item = items.get(predicted++);
      run.run(item, scopeOf(item), predicted == 1 && firstUsesKeys);
    } while (predicted < items.size() && run.mayContinue());
    return run.hasStopped() ? Math.max(1, predicted - 1) : predicted;
  }

  long entrySeed() {
    return DeterministicRandom.seed(hash().k0(), state.index, nowMicros) | 1;
  }

  /** The timestamp that the entry must have to repeat its dry run; 0 if it has none. */
  public long timestampMicros() {
    return dryRunSeed == 0 ? 0 : nowMicros;
  }

  /** Records a subscriber count, once per entry, if it fits. */
  Reply count(long call, IntSupplier subscribers) {
    Reply reply = nodeReplies.get(call);
    if (reply == null) {
      reply = Reply.integer(subscribers.getAsInt());
      if (record(call, reply)) {
        nodeReplies.put(call, reply);
      }
    }
    return reply;
  }

  /** Notes the scripts that are cached by an item that needs no replies itself. */
  public void addSources(BatchItem item) {
    for (byte[][] argv : commandsOf(item)) {
      Command command = find(argv);
      if (command != null) {
        scriptOf(command, argv);
      }
    }
  }

  /** The replies for the items that were added. */
  public RecordedReplies recorded() {
    return new RecordedReplies(dryRunSeed, replies);
  }

  /** Upper bound on their size in the entry. */
  public long bytes() {
    return bytes;
  }

  /** The source that EVALSHA will find for this digest, or null. */
  public byte @Nullable [] source(byte[] sha1) {
    Script script = cached(sha1);
    return script == null ? null : script.text();
  }

  private @Nullable Script cached(byte[] sha1) {
    String digest = Ascii.text(sha1).toLowerCase(Locale.ROOT);
    Script script = state.scripts.find(digest);
    return script != null ? script : loaded.get(digest);
  }

  private @Nullable Command find(byte[][] argv) {
    Command command = forecast.table.find(argv, state.featureLevel);
    return command != null && command.acceptsCount(argv.length) ? command : null;
  }

  private @Nullable Script scriptOf(Command command, byte[][] argv) {
    return switch (command.fullName()) {
      case "eval", "eval_ro" -> load(argv[1]);
      case "script|load" -> load(argv[2]);
      case "evalsha", "evalsha_ro" -> cached(argv[1]);
      case "fcall", "fcall_ro" -> {
        LibrarySet.Found found = state.libraries.set().function(argv[1]);
        yield found == null
            ? null
            : libraries.computeIfAbsent(
                found.library().name(), name -> new Script(found.library().text().toByteArray()));
      }
      default -> null;
    };
  }

  private Script load(byte[] text) {
    Script script = new Script(text);
    loaded.put(script.sha1(), script);
    return script;
  }

  private void recordLiteral(Scope scope, byte[][] argv) {
    Command command = find(argv);
    if (command != null && steps <= state.settings.at(state.featureLevel).maxSteps()) {
      nodeReply(command, scope.isPlain(), argv);
    }
  }

  /** Records the node's reply, once per entry. Returns null if it does not fit. */
  @Nullable Reply nodeReply(Command command, boolean plain, byte[][] argv) {
    long call = ReplicaLocalValues.callId(hash(), plain, argv);
    Reply reply = nodeReplies.get(call);
    if (reply == null) {
      reply =
          Objects.requireNonNullElse(node.nodeReply(command, plain, argv), ScriptCalls.NOT_ALLOWED);
      steps += SETUP_STEPS + ReplySize.of(reply);
      if (!record(call, reply)) {
        return null;
      }
      nodeReplies.put(call, reply);
    }
    return reply;
  }

  /** Returns false if the reply does not fit. */
  boolean record(long call, Reply reply) {
    Recorded recorded = new Recorded(call, reply);
    encoded.clear();
    recorded.encode(encoded);
    if (bytes + encoded.size() > maxBytes) {
      return false;
    }
    bytes += encoded.size();
    return replies.add(recorded);
  }

  SipHash hash() {
    return state.databases().at(Databases.FIRST).hash();
  }
}
