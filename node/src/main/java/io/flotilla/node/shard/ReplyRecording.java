package io.flotilla.node.shard;

import io.flotilla.statemachine.apply.CallForecast;
import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.SubscriberCounts.Kind;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/**
 * Selects the batches that pass through the {@link ReplyRecorder} on the shard loop before they are
 * proposed, and arranges their requests as it requires. Other batches are proposed from any thread.
 */
final class ReplyRecording {
  /** A digest's array, its buffer and its place in the set. */
  private static final long DIGEST_BYTES = 160;

  private final CommandTable table;

  /** The digests, as clients send them, of the scripts that mention no recorded command. */
  private final Set<ByteBuffer> ordinaryScripts = ConcurrentHashMap.newKeySet();

  private volatile boolean enabled;
  private volatile boolean librariesMentionCommand;

  ReplyRecording(CommandTable table) {
    this.table = table;
  }

  /** The approximate memory of the remembered digests. */
  long bytes() {
    return DIGEST_BYTES * ordinaryScripts.size();
  }

  /** Called on the shard loop when the feature level or the libraries may have changed. */
  void update(ShardStateMachine machine) {
    librariesMentionCommand = machine.librariesMentionCommand();
    enabled = machine.featureLevel() >= FeatureLevel.RECORDED_REPLIES;
  }

  /** Sets {@link Request#mayNeedReplies} for a slice's scripts and transactions. Thread-safe. */
  void mark(BatchSlice slice, SubscriberCounter counter) {
    boolean lacksCounts = enabled && slice.mayBeSlow && !counter.listsAll();
    for (int i = 0; slice.mayBeSlow && i < slice.count; i++) {
      Request request = slice.requests[i];
      request.mayNeedReplies =
          enabled
              && request.hasNestedCommands()
              && (mayNeedReplies(request.unpackedItem())
                  || (lacksCounts && counter.mayCount(request.unpackedItem())));
    }
  }

  private boolean mayNeedReplies(BatchItem item) {
    for (byte[][] argv : ReplyRecorder.commandsOf(item)) {
      Command command = argv.length < 3 ? null : table.find(argv);
      if (command != null
          && (command.runsScript()
              ? mayCall(command, argv)
              : (CallForecast.inspectsAccess(command) || CallForecast.loadsCommand(argv)))) {
        return true;
      }
    }
    return false;
  }

  private boolean mayCall(Command command, byte[][] argv) {
    return CallForecast.passesCommand(argv)
        || switch (command.fullName()) {
          case "eval", "eval_ro" -> CallForecast.mentionsCommand(argv[1]);
          case "evalsha", "evalsha_ro" -> !ordinaryScripts.contains(ByteBuffer.wrap(argv[1]));
          default -> librariesMentionCommand;
        };
  }

  /**
   * Records a batch's replies. Each connection's requests stay in order. Runs on the shard loop.
   */
  BatchAdmission record(WriteBatch batch, SubscriberCounter counter, ReplyRecorder recorder) {
    List<Request> admitted = new ArrayList<>();
    List<Request> deferred = new ArrayList<>();
    Set<ShardStrand> seen = new HashSet<>();
    Set<ShardStrand> waiting = new HashSet<>();
    Set<ByteBuffer> examined = new HashSet<>();
    Set<ShardStrand> yielding = Set.of();
    for (Request request : batch.requests()) {
      boolean mayBeFirst = seen.add(request.strand());
      ReplyRecorder.Placement placement = ReplyRecorder.Placement.ANYWHERE;
      if (waiting.contains(request.strand())) {
        placement = ReplyRecorder.Placement.LATER_ENTRY;
      } else if (request.lackedCount) {
        placement = recorder.addRetry(request.unpackedItem(), mayBeFirst, request.usesKeys());
      } else if (request.mayNeedReplies) {
        placement = recorder.add(request.unpackedItem(), mayBeFirst, request.usesKeys());
        rememberScripts(request.unpackedItem(), recorder, examined);
      } else if (request.mayBeSlow()) {
        recorder.addSources(request.unpackedItem());
      }
      switch (placement) {
        case ANYWHERE -> admitted.add(request);
        case FIRST -> {
          admitted.addFirst(request);
          yielding = Set.of(request.strand());
        }
        case LATER_ENTRY -> {
          deferred.add(request);
          waiting.add(request.strand());
        }
      }
    }
    if (!counter.listsAll()) {
      List<Request> unpredicted =
          admitted.subList(recordCounts(admitted, counter, recorder), admitted.size());
      deferred.addAll(0, unpredicted);
      unpredicted.clear();
    }
    return new BatchAdmission(
        admitted,
        deferred,
        yielding,
        recorder.recorded(),
        recorder.bytes(),
        recorder.timestampMicros());
  }

  /**
   * Tries the requests up to the last one whose script may use a count that is not listed. Returns
   * how many requests the entry can take.
   */
  private static int recordCounts(
      List<Request> requests, SubscriberCounter counter, ReplyRecorder recorder) {
    boolean listsAllPatterns = counter.listsAll(Kind.PATTERN);
    Predicate<Request> needsCounts =
        each ->
            each.lackedCount
                || (each.mayNeedReplies
                    && recorder.usesUnlistedCount(each.unpackedItem(), listsAllPatterns));
    for (int i = requests.size() - 1; i >= 0; i--) {
      if (needsCounts.test(requests.get(i))) {
        int taken =
            recorder.recordCounts(
                requests.subList(0, i + 1).stream().map(Request::unpackedItem).toList());
        while (taken < requests.size() && !needsCounts.test(requests.get(taken))) {
          taken++;
        }
        return taken;
      }
    }
    return requests.size();
  }

  private void rememberScripts(BatchItem item, ReplyRecorder recorder, Set<ByteBuffer> examined) {
    for (byte[][] argv : ReplyRecorder.commandsOf(item)) {
      Command command = argv.length < 3 ? null : table.find(argv);
      if (command == null
          || !command.fullName().startsWith("evalsha")
          || !examined.add(ByteBuffer.wrap(argv[1]))) {
        continue;
      }
      byte[] source = recorder.source(argv[1]);
      if (source != null && !CallForecast.mentionsCommand(source)) {
        if (ordinaryScripts.size() >= ShardStateMachine.MAX_CACHED_SCRIPTS) {
          ordinaryScripts.clear();
        }
        ordinaryScripts.add(ByteBuffer.wrap(argv[1]));
      }
    }
  }
}
