package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.fuzz.Step.Kind;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs test cases against our state machine and the oracle. Steps that need no intermediate reply
 * are pipelined to the oracle and executed concurrently by our state machine; the replies are then
 * compared one by one.
 *
 * <p>Our clock is set to the oracle's before each batch. Expiration times are far in the future, in
 * the past, or waited for, so a few milliseconds of skew do not matter.
 */
final class DifferentialRunner {
  /** Large enough to amortize the round trip, small enough for the socket buffers. */
  private static final int BATCH_SIZE = 400;

  /** Every this many steps, our whole state is checked after a read. */
  private static final int STATE_CHECK_INTERVAL = 211;

  /** Time allowed for a 1 ms TTL to elapse. */
  private static final long EXPIRY_WAIT_MILLIS = 5;

  private static final String DELETED = "del ";

  /** No scan needs this many iterations. */
  private static final int MAX_SCAN_ITERATIONS = 10_000;

  private final Oracle theirs;
  private final BareMachine ours;
  private final InjectedBug fault;
  private CaseConfig config = new CaseConfig(3, false, CaseConfig.DEFAULTS);

  /** Keys that this run set with an expiration time in the past. */
  private final Set<String> alreadyExpiredKeys = new HashSet<>();

  /** Whether a sorted set in this run may be a skiplist on one side and compact on the other. */
  private boolean encodingsMayDiffer;

  private long compared;

  DifferentialRunner(Oracle theirs, CommandTable table, InjectedBug fault) {
    this.theirs = theirs;
    this.ours = new BareMachine(table, theirs.version().featureLevel());
    this.fault = fault;
  }

  /** The number of commands compared so far. */
  long compared() {
    return compared;
  }

  /** Runs a test case from the start and returns its first difference, or null if there is none. */
  @Nullable Difference run(CaseConfig caseConfig, List<Step> steps) {
    Difference difference = run(caseConfig, steps, BATCH_SIZE);
    if (difference == null || difference.kind() != Difference.Kind.EVENTS) {
      return difference;
    }
    // rerun without batching to find the step that differs
    Difference exact = run(caseConfig, steps.subList(0, difference.stepIndex() + 1), 1);
    return exact == null ? difference : exact;
  }

  private @Nullable Difference run(CaseConfig caseConfig, List<Step> steps, int batch) {
    config = caseConfig;
    try {
      ours.settings(config.limits());
      ours.clock(theirs.nowMillis());
      ours.reset();
      theirs.reset(config);
      ours.listen(config.comparesEvents());
      alreadyExpiredKeys.clear();
      encodingsMayDiffer = false;
      for (int from = 0; from < steps.size(); ) {
        int to = from + 1;
        while (steps.get(from).isPipelined()
            && to < steps.size()
            && to - from < batch
            && steps.get(to).isPipelined()) {
          to++;
        }
        ours.clock(theirs.nowMillis());
        Difference difference =
            steps.get(from).isPipelined()
                ? runPipelined(steps, from, to)
                : runSingle(steps.get(from), from);
        if (difference == null && config.comparesEvents()) {
          steps.subList(from, to).stream()
              .flatMap(step -> step.lines().stream())
              .filter(DifferentialRunner::setsExpired)
              .forEach(line -> alreadyExpiredKeys.add(line.text(1)));
          difference = compareEvents(to - 1, steps.get(to - 1));
        }
        if (difference != null) {
          return difference;
        }
        from = to;
      }
      return null;
    } catch (UncheckedIOException ioFailure) {
      if (theirs.isAlive()) {
        throw ioFailure;
      }
      return new Difference(
          steps.size() - 1,
          Difference.Kind.ORACLE,
          FuzzCommand.of("?"),
          "",
          "the server exited: " + ioFailure);
    }
  }

  private @Nullable Difference compareEvents(int stepIndex, Step step) {
    List<String> actual = withoutExpiryEvents(ours.events());
    List<String> expected = withoutExpiryEvents(theirs.events());
    if (actual.equals(expected)) {
      return null;
    }
    int first = 0;
    while (first < actual.size()
        && first < expected.size()
        && actual.get(first).equals(expected.get(first))) {
      first++;
    }
    FuzzCommand line = step.lines().isEmpty() ? FuzzCommand.of("?") : step.lines().getLast();
    return new Difference(
        stepIndex,
        Difference.Kind.EVENTS,
        line,
        String.join(", ", actual.subList(first, Math.min(actual.size(), first + 10))),
        String.join(", ", expected.subList(first, Math.min(expected.size(), first + 10))));
  }

  /**
   * Drops timing-dependent notifications. Redis removes an expired key on access, we in the
   * leader's sweep. In Redis, BITOP with an empty result also deletes an expired key that was not
   * accessed since it was set.
   */
  private List<String> withoutExpiryEvents(List<String> events) {
    return events.stream()
        .filter(event -> !event.startsWith("expired "))
        .filter(event -> !event.startsWith(DELETED) || !isForExpiredKey(event))
        .toList();
  }

  private boolean isForExpiredKey(String event) {
    return alreadyExpiredKeys.contains(event.substring(DELETED.length()));
  }

  private static boolean setsExpired(FuzzCommand line) {
    return line.name().equals("SET")
        && IntStream.range(3, line.size() - 1)
            .anyMatch(i ->
                (line.upperArg(i).equals("PXAT") || line.upperArg(i).equals("EXAT"))
                    && CommandFilter.isPast(line.argv()[i + 1]));
  }

  // ---------------------------------------------------------------- pipelined steps

  private static final FuzzCommand MULTI = FuzzCommand.of("MULTI");
  private static final FuzzCommand EXEC = FuzzCommand.of("EXEC");

  private @Nullable Difference runPipelined(List<Step> steps, int from, int to) {
    for (int i = from; i < to; i++) {
      Step step = steps.get(i);
      boolean transaction = step.kind() == Kind.TRANSACTION;
      if (transaction) {
        theirs.send(MULTI.argv());
      }
      step.lines().forEach(line -> theirs.send(line.argv()));
      if (transaction) {
        theirs.send(EXEC.argv());
      }
    }
    theirs.flush();
    List<Reply> replies = new ArrayList<>(to - from);
    Difference difference = null;
    for (int i = from; i < to && difference == null; i++) {
      Step step = steps.get(i);
      ours.verifyReads(i % STATE_CHECK_INTERVAL == 0);
      try {
        replies.add(
            step.kind() == Kind.TRANSACTION
                ? ours.transaction(step.lines().stream().map(FuzzCommand::argv).toList())
                : executeAndCache(step.lines().getFirst()));
      } catch (RuntimeException | AssertionError thrown) {
        difference = fault(i, step.lines().getLast(), thrown);
      }
    }
    Difference replyDifference = null;
    for (int i = from; i < to; i++) {
      Step step = steps.get(i);
      boolean transaction = step.kind() == Kind.TRANSACTION;
      List<Reply> oracleReplies = new ArrayList<>();
      for (int remaining = transaction ? step.lines().size() + 2 : 1; remaining > 0; remaining--) {
        oracleReplies.add(
            theirs.receive()); // read all replies, or the next batch would get the leftovers
      }
      if (replyDifference == null && i - from < replies.size()) {
        compared += step.lines().size();
        Reply reply = replies.get(i - from);
        replyDifference =
            transaction
                ? compare(i, step.lines(), reply, oracleReplies.getLast())
                : compare(i, step.lines().getFirst(), reply, oracleReplies.getFirst());
      }
    }
    return replyDifference == null ? difference : replyDifference;
  }

  private Reply executeAndCache(FuzzCommand line) {
    Reply reply = fault.execute(ours, line);
    if (theirs.cachesCardinality()
        && line.size() == 2
        && line.name().equals("PFCOUNT")
        && reply instanceof Reply.Int count) {
      cacheCardinality(line.argv()[1], count.value());
    }
    return reply;
  }

  /**
   * In Redis, single-key PFCOUNT caches the cardinality in the value; here it is read-only. Writes
   * the cache explicitly so that the values stay byte-identical.
   */
  private void cacheCardinality(byte[] key, long count) {
    Reply existsReply = ours.execute(new byte[][] {Ascii.bytes("EXISTS"), key});
    if (existsReply.equals(Reply.ONE)) {
      byte[] cache =
          ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(count).array();
      ours.quietly(new byte[][] {Ascii.bytes("SETRANGE"), key, Ascii.bytes("8"), cache});
    }
  }

  private static Difference fault(int stepIndex, FuzzCommand line, Throwable thrown) {
    StackTraceElement[] trace = thrown.getStackTrace();
    return new Difference(
        stepIndex,
        Difference.Kind.FAULT,
        line,
        thrown + (trace.length == 0 ? "" : " at " + trace[0]),
        "");
  }

  private @Nullable Difference compare(int stepIndex, FuzzCommand line, Reply our, Reply their) {
    encodingsMayDiffer |= KnownDifferences.mayConvertToSkiplist(line);
    if (KnownDifferences.same(line, our, their, config.protocol(), theirs.version())) {
      return null;
    }
    Difference difference = replyDifference(stepIndex, line, our, their);
    return encodingsMayDiffer
            && KnownDifferences.equalIgnoringSignOfZero(difference.ours(), difference.theirs())
        ? null
        : difference;
  }

  private Difference replyDifference(int stepIndex, FuzzCommand line, Reply our, Reply their) {
    return new Difference(
        stepIndex,
        Difference.Kind.REPLY,
        line,
        Notation.format(KnownDifferences.normalize(our, config.protocol())),
        Notation.format(their));
  }

  private @Nullable Difference compare(
      int stepIndex, List<FuzzCommand> lines, Reply our, Reply their) {
    if (our instanceof Reply.Array a
        && their instanceof Reply.Array b
        && a.elements().size() == lines.size()
        && b.elements().size() == lines.size()) {
      for (int i = 0; i < lines.size(); i++) {
        Difference difference =
            compare(stepIndex, lines.get(i), a.elements().get(i), b.elements().get(i));
        if (difference != null) {
          return difference;
        }
      }
      return null;
    }
    return replyDifference(stepIndex, EXEC, our, their);
  }

  // ---------------------------------------------------------------- single steps

  private @Nullable Difference runSingle(Step step, int stepIndex) {
    FuzzCommand line =
        step.lines().isEmpty() ? FuzzCommand.of(step.kind().toString()) : step.lines().getFirst();
    try {
      return switch (step.kind()) {
        case COMMAND, TRANSACTION ->
            throw new IllegalArgumentException("step must be pipelined: " + step);
        case RANDOM_REPLY -> compareRandomReplies(stepIndex, line);
        case FULL_SCAN -> compareScans(stepIndex, line);
        case RESTORE_ORACLE_DUMP, RESTORE_OWN_DUMP -> dumpAndRestore(stepIndex, step);
        case SHORT_TTL -> {
          Difference difference = compare(stepIndex, line, our(line), their(line));
          theirs.advanceTime(EXPIRY_WAIT_MILLIS);
          yield difference;
        }
        case RESTART -> {
          ours.restoreFromSnapshot();
          yield null;
        }
        case COMPARE_KEYSPACES -> compareKeyspaces(stepIndex);
      };
    } catch (RuntimeException | AssertionError thrown) {
      if (thrown instanceof UncheckedIOException ioFailure) {
        throw ioFailure;
      }
      return fault(stepIndex, line, thrown);
    }
  }

  private Reply our(FuzzCommand line) {
    return fault.execute(ours, line);
  }

  private Reply their(FuzzCommand line) {
    compared++;
    theirs.send(line.argv());
    theirs.flush();
    return theirs.receive();
  }

  /**
   * Random replies must have the same shape. Members popped on one side are also removed on the
   * other.
   */
  private @Nullable Difference compareRandomReplies(int stepIndex, FuzzCommand line) {
    Reply their = their(line);
    Reply our = our(line);
    Reply seen = KnownDifferences.normalize(our, config.protocol());
    if (!shape(seen).equals(shape(their))) {
      return replyDifference(stepIndex, line, our, their);
    }
    if (line.name().equals("SPOP")) {
      removePopped(line.argv()[1], their, our);
      return null;
    }
    for (byte[] member : members(line, our)) {
      if (!isMember(line, member)) {
        return new Difference(
            stepIndex, Difference.Kind.REPLY, line, "not a member: " + Notation.quoted(member), "");
      }
    }
    return null;
  }

  private void removePopped(byte[] key, Reply their, Reply our) {
    for (Reply popped : List.of(their, our)) {
      List<? extends Reply> members =
          popped instanceof Reply.Bulk ? List.of(popped) : ReplyEquivalence.elements(popped);
      for (Reply member : members) {
        if (member instanceof Reply.Bulk bulk) {
          FuzzCommand line = new FuzzCommand(new byte[][] {Ascii.bytes("SREM"), key, bulk.bytes()});
          their(line);
          our(line);
        }
      }
    }
  }

  private boolean isMember(FuzzCommand line, byte[] member) {
    String commandName =
        switch (line.name()) {
          case "HRANDFIELD" -> "HEXISTS";
          case "ZRANDMEMBER" -> "ZSCORE";
          default -> "SISMEMBER";
        };
    Reply existsReply =
        our(new FuzzCommand(new byte[][] {Ascii.bytes(commandName), line.argv()[1], member}));
    return !existsReply.equals(Reply.ZERO) && !existsReply.equals(Reply.NIL);
  }

  /** The members or fields of a random reply, without values or scores. */
  private static List<byte[]> members(FuzzCommand line, Reply reply) {
    List<byte[]> members = new ArrayList<>();
    List<? extends Reply> elements =
        switch (reply) {
          case Reply.Bulk bulk -> List.of(bulk);
          case Reply.Pairs pairs -> pairs.firstsAndSeconds();
          case Reply.Array array -> array.elements();
          case Reply.Set set -> set.elements();
          default -> List.of();
        };
    int step = reply instanceof Reply.Pairs ? 2 : 1;
    for (int i = 0; i < elements.size(); i += step) {
      if (elements.get(i) instanceof Reply.Bulk bulk) {
        members.add(bulk.bytes());
      }
    }
    return line.name().equals("RANDOMKEY") ? List.of() : members;
  }

  /** The structure of a reply, without its contents. */
  private static String shape(Reply reply) {
    return switch (reply) {
      case Reply.Bulk bulk -> "b";
      case Reply.Double number -> "d";
      case Reply.Array array -> "[" + shapes(array.elements()) + "]";
      case Reply.Set set -> "~[" + shapes(set.elements()) + "]";
      case Reply.Map map -> "{" + shapes(map.keysAndValues()) + "}";
      default -> Notation.format(reply);
    };
  }

  private static String shapes(List<? extends Reply> elements) {
    StringBuilder shapes = new StringBuilder();
    elements.forEach(each -> shapes.append(shape(each)));
    return shapes.toString();
  }

  /** Compares full scans: their distinct elements, sorted by notation. */
  private @Nullable Difference compareScans(int stepIndex, FuzzCommand line) {
    Reply our = scanAll(line, true);
    Reply their = scanAll(line, false);
    return Notation.format(our).equals(Notation.format(their))
        ? null
        : replyDifference(stepIndex, line, our, their);
  }

  private Reply scanAll(FuzzCommand line, boolean our) {
    int cursor = line.name().equals("SCAN") ? 1 : 2;
    int stride = line.name().equals("HSCAN") || line.name().equals("ZSCAN") ? 2 : 1;
    TreeSet<String> distinct = new TreeSet<>();
    FuzzCommand next = line;
    for (int i = 0; i < MAX_SCAN_ITERATIONS; i++) {
      Reply reply = our ? KnownDifferences.normalize(our(next), config.protocol()) : their(next);
      if (!(reply instanceof Reply.Array both)
          || both.elements().size() != 2
          || !(both.elements().getFirst() instanceof Reply.Bulk nextCursor)) {
        return reply;
      }
      List<? extends Reply> elements = ReplyEquivalence.elements(both.elements().getLast());
      for (int j = 0; j + stride <= elements.size(); j += stride) {
        StringBuilder element = new StringBuilder();
        for (Reply part : elements.subList(j, j + stride)) {
          boolean score = line.name().equals("ZSCAN") && !element.isEmpty();
          element.append(Notation.inline(score ? ReplyEquivalence.number(part) : part)).append(' ');
        }
        distinct.add(element.toString());
      }
      if (Ascii.text(nextCursor.bytes()).equals("0")) {
        return Reply.array(distinct.stream().map(Reply::bulk).toList());
      }
      next = line.replaced(cursor, nextCursor.bytes());
    }
    return Reply.error("ERR the scan does not terminate");
  }

  /** Restores one side's DUMP payload on both sides. */
  private @Nullable Difference dumpAndRestore(int stepIndex, Step step) {
    FuzzCommand dump = step.lines().getFirst();
    Reply their = their(dump);
    Reply our = our(dump);
    if (!(their instanceof Reply.Bulk theirPayload) || !(our instanceof Reply.Bulk ourPayload)) {
      return compare(stepIndex, dump, our, their);
    }
    boolean own =
        step.kind() == Kind.RESTORE_OWN_DUMP
            && KnownDifferences.canRestore(theirs.version(), ourPayload.bytes());
    FuzzCommand restore =
        step.lines().getLast().replaced(3, (own ? ourPayload : theirPayload).bytes());
    return compare(stepIndex, restore, our(restore), their(restore));
  }

  /** Compares all keys with their types, expiration times and values. */
  private @Nullable Difference compareKeyspaces(int stepIndex) {
    FuzzCommand keys = FuzzCommand.of("KEYS", "*");
    Reply our = our(keys);
    Difference difference = compare(stepIndex, keys, our, their(keys));
    if (difference != null) {
      return difference;
    }
    List<Step> reads = new ArrayList<>();
    for (Reply each : ReplyEquivalence.elements(Notation.sorted(our))) {
      if (each instanceof Reply.Bulk key) {
        readCommands(key.bytes()).forEach(line -> reads.add(Step.command(line)));
      }
    }
    if (reads.isEmpty()) {
      return null;
    }
    difference = runPipelined(reads, 0, reads.size());
    return difference == null
        ? null
        : new Difference(
            stepIndex,
            difference.kind(),
            difference.line(),
            difference.ours(),
            difference.theirs());
  }

  private List<FuzzCommand> readCommands(byte[] key) {
    Reply type = ours.execute(new byte[][] {Ascii.bytes("TYPE"), key});
    List<FuzzCommand> lines = new ArrayList<>();
    lines.add(line("TYPE", key));
    lines.add(line("PEXPIRETIME", key));
    lines.add(line("OBJECT ENCODING", key));
    switch (type instanceof Reply.Simple simple ? simple.text() : "") {
      case "string" -> lines.add(line("GET", key));
      case "list" -> lines.add(line("LRANGE", key, "0", "-1"));
      case "set" -> lines.add(line("SMEMBERS", key));
      case "hash" -> lines.add(line("HGETALL", key));
      case "zset" -> lines.add(line("ZRANGE", key, "0", "-1", "WITHSCORES"));
      default -> lines.add(line("XINFO STREAM", key, "FULL", "COUNT", "0"));
    }
    return lines;
  }

  private static FuzzCommand line(String command, byte[] key, String... rest) {
    List<byte[]> argv = new ArrayList<>();
    for (String token : command.split(" ", -1)) {
      argv.add(Ascii.bytes(token));
    }
    argv.add(key);
    for (String token : rest) {
      argv.add(Ascii.bytes(token));
    }
    return new FuzzCommand(argv.toArray(byte[][]::new));
  }
}
