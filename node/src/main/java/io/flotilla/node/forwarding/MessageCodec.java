package io.flotilla.node.forwarding;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Message.Outcome;
import io.flotilla.node.forwarding.ScriptCallReport.CommandCount;
import io.flotilla.node.forwarding.ScriptCallReport.ErrorCount;
import io.flotilla.node.forwarding.ScriptCallReport.Line;
import io.flotilla.node.heap.SharedPermissions;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.shard.CommandTime;
import io.flotilla.node.shard.hooks.ClientTrackingListener.KeyUse;
import io.flotilla.node.shard.hooks.ClientTrackingListener.Use;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.BlockWriter;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.ItemReader;
import io.flotilla.statemachine.log.ReplyCodec;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import io.flotilla.statemachine.transactions.Stamping;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Supplier;

/**
 * Encodes and decodes {@link Message}s. Numbers are varints unless a size is given.
 *
 * <pre>
 *   1 execute   group:16 attempt client flags:u8 max_reply [sender first floor released [predecessor]] [term] count call*
 *               flags: 1 logged, 2 resent, 4 blocking, and from feature level 4: 8 has the origin's term, 16 has a predecessor
 *     call      flags:u8 database:u8 [first_slot last_slot] item (see EntryCodec)
 *               flags: 1 database 0 is split, 2 uses keys, 4 cached, 8 restricted SCAN, 16 monitored,
 *               and from feature level 6: 32 exceeds a coordinator
 *   2 result    group:16 attempt index end:u8 reason:block count (reply nanos count denial* scripts)*
 *     denial    user:block reason:u8 object:block argument:signed
 *     scripts   count (command:block calls failed rejected)*, and unless that count is 0:
 *               count (code:block errors)* count (database:u8 count argument:block*)* lines_lost:u8
 *   3 blocked   group:16 attempt              4 withdraw  group:16 attempt
 *   5 open      group:16 incarnation:u64      6 opened    group:16 sender
 *   7 count     group:16 index:signed         8 counted   group:16 index:signed persisted applied
 *   9 track     on:u8                        10 keys      group:16 client count (use:u8 key:block)*
 *  11 invalidate all  group:16
 *  13 timed result    a result with count (position nanos)* after each scripts; from feature level 4
 * </pre>
 *
 * <p>Golden tests pin the encoding, because two releases communicate during a rolling upgrade.
 */
final class MessageCodec {
  private static final int EXECUTE = 1;
  private static final int RESULT = 2;
  private static final int BLOCKED = 3;
  private static final int WITHDRAW = 4;
  private static final int OPEN_SENDER = 5;
  private static final int SENDER_OPENED = 6;
  private static final int COUNT_REPLICAS = 7;
  private static final int REPLICAS_COUNTED = 8;
  private static final int TRACK = 9;
  private static final int KEYS_ACCESSED = 10;
  private static final int INVALIDATE_ALL = 11;
  private static final int SERVED = 12;
  private static final int TIMED_RESULT = 13;
  private static final int WAITS_FOR_LOCK = 14;

  private static final int LOGGED = 1;
  private static final int RESENT = 2;
  private static final int BLOCKING = 4;
  private static final int HAS_TERM = 8;
  private static final int HAS_PREDECESSOR = 16;
  private static final int URGENT = 32;

  private static final int SPLIT = 1;
  private static final int USES_KEYS = 2;
  private static final int CACHED = 4;
  private static final int SCAN_SLOTS = 8;
  private static final int MONITORED = 16;
  private static final int EXCEEDS_COORDINATOR = 32;
  private static final int STAMPED = 64;
  private static final int IGNORES_LOCKS = 128;

  /** Upper bound on the fixed fields of a message, or of one of its elements. */
  static final int FIXED_BYTES = 32;

  private static final List<Message.End> ENDS = List.of(Message.End.values());
  private static final List<Use> USES =
      List.of(Use.READ, Use.WRITTEN, Use.EXPIRED, Use.WRITTEN_BY_SCRIPT);
  private static final List<Denial.Reason> REASONS =
      List.of(Denial.Reason.COMMAND, Denial.Reason.KEY, Denial.Reason.AUTH, Denial.Reason.CHANNEL);

  private MessageCodec() {}

  /** The approximate heap size of a message, which is above its encoded size. */
  static long estimateBytes(Message message) {
    long bytes = FIXED_BYTES;
    if (message instanceof Message.Execute execute) {
      for (Call call : execute.calls()) {
        bytes += call.bytes();
      }
    } else if (message instanceof Message.Result result) {
      for (Outcome outcome : result.outcomes()) {
        bytes +=
            outcome.reply() instanceof Reply.Unblocked unblocked
                ? Waiter.bytes(unblocked.retryArgv())
                : ReplySize.of(outcome.reply());
        for (Denial denial : outcome.denials()) {
          bytes += FIXED_BYTES + denial.user().length() + denial.object().length();
        }
        bytes += scriptCallBytes(outcome.scriptCalls());
        bytes += (long) FIXED_BYTES * outcome.commandTimes().size();
      }
    } else if (message instanceof Message.KeysAccessed keys) {
      for (KeyUse each : keys.uses()) {
        bytes += FIXED_BYTES + each.key().length;
      }
    }
    return bytes;
  }

  private static long scriptCallBytes(ScriptCallReport report) {
    if (report.isEmpty()) {
      return 0;
    }
    long bytes = (long) FIXED_BYTES * (report.commands().size() + report.caughtErrors().size());
    for (Line line : report.lines()) {
      bytes += line.bytes();
    }
    return bytes;
  }

  /** Writes a message. */
  static void encode(Message message, ByteSink sink, BlockWriter blocks) {
    switch (message) {
      case Message.Execute execute -> encodeExecute(execute, sink, blocks);
      case Message.Result result -> encodeResult(result, sink, blocks);
      case Message.Blocked m -> begin(BLOCKED, m.group(), sink).varint(m.attempt());
      case Message.WaitsForLock m -> begin(WAITS_FOR_LOCK, m.group(), sink).varint(m.attempt());
      case Message.Served m -> begin(SERVED, m.group(), sink).varint(m.attempt());
      case Message.Withdraw m -> begin(WITHDRAW, m.group(), sink).varint(m.attempt());
      case Message.OpenSender m -> begin(OPEN_SENDER, m.group(), sink).u64(m.incarnation());
      case Message.SenderOpened m -> begin(SENDER_OPENED, m.group(), sink).varint(m.sender());
      case Message.CountReplicas m -> begin(COUNT_REPLICAS, m.group(), sink).signed(m.index());
      case Message.ReplicasCounted m ->
          begin(REPLICAS_COUNTED, m.group(), sink)
              .signed(m.index())
              .varint(m.counts().persisted())
              .varint(m.counts().applied());
      case Message.Track m -> sink.u8(TRACK).u8(m.on() ? 1 : 0);
      case Message.KeysAccessed m -> {
        begin(KEYS_ACCESSED, m.group(), sink).varint(m.client()).varint(m.uses().size());
        m.uses().forEach(each -> sink.u8(USES.indexOf(each.use())).block(each.key()));
      }
      case Message.InvalidateAll m -> begin(INVALIDATE_ALL, m.group(), sink);
    }
  }

  private static ByteSink begin(int type, GroupId group, ByteSink sink) {
    UUID id = group.uuid();
    return sink.u8(type).u64(id.getMostSignificantBits()).u64(id.getLeastSignificantBits());
  }

  private static void encodeExecute(Message.Execute execute, ByteSink sink, BlockWriter blocks) {
    Message.Numbers numbers = execute.numbers();
    int flags =
        (numbers == null ? 0 : LOGGED | (numbers.resent() ? RESENT : 0))
            | (execute.blocking() ? BLOCKING : 0)
            | (StepClass.of(execute.calls().getFirst()).isUrgent() ? URGENT : 0)
            | (execute.originTerm() == OriginTerm.NONE ? 0 : HAS_TERM)
            | (numbers == null || numbers.predecessor() == 0 ? 0 : HAS_PREDECESSOR);
    begin(EXECUTE, execute.group(), sink).varint(execute.attempt()).varint(execute.client());
    sink.u8(flags).varint(execute.maxReplyBytes());
    if (numbers != null) {
      sink.varint(numbers.sender()).varint(numbers.first());
      sink.varint(numbers.floor()).varint(numbers.released());
      if (numbers.predecessor() != 0) {
        sink.varint(numbers.predecessor());
      }
    }
    if ((flags & HAS_TERM) != 0) {
      sink.varint(execute.originTerm());
    }
    sink.varint(execute.calls().size());
    for (Call call : execute.calls()) {
      ClusterView.SlotRange slots = call.scanSlots();
      sink.u8(
          (call.scope().mode() == Scope.Mode.PLAIN_SPLIT ? SPLIT : 0)
              | (call.usesKeys() ? USES_KEYS : 0)
              | (call.cached() ? CACHED : 0)
              | (call.monitored() ? MONITORED : 0)
              | (call.exceedsCoordinator() ? EXCEEDS_COORDINATOR : 0)
              | (call.stamping() == Stamping.NONE ? 0 : STAMPED)
              | (call.stamping() == Stamping.AT_ONCE ? IGNORES_LOCKS : 0)
              | (slots == null ? 0 : SCAN_SLOTS));
      sink.u8(call.scope().database());
      if (slots != null) {
        sink.varint(slots.first()).varint(slots.last());
      }
      EntryCodec.encodeWithDatabases(call.item(), sink, blocks);
    }
  }

  private static void encodeResult(Message.Result result, ByteSink sink, BlockWriter blocks) {
    boolean timed = false;
    for (Outcome outcome : result.outcomes()) {
      timed |= !outcome.commandTimes().isEmpty();
    }
    begin(timed ? TIMED_RESULT : RESULT, result.group(), sink)
        .varint(result.attempt())
        .varint(result.index());
    sink.u8(ENDS.indexOf(result.end())).block(Ascii.bytes(result.reason()));
    sink.varint(result.outcomes().size());
    for (Outcome outcome : result.outcomes()) {
      ReplyCodec.encode(outcome.reply(), sink, blocks);
      sink.varint(outcome.executionNanos()).varint(outcome.denials().size());
      for (Denial denial : outcome.denials()) {
        sink.block(Ascii.bytes(denial.user())).u8(REASONS.indexOf(denial.reason()));
        sink.block(Ascii.bytes(denial.object())).signed(denial.argIndex());
      }
      encodeScriptCalls(outcome.scriptCalls(), sink, blocks);
      if (timed) {
        sink.varint(outcome.commandTimes().size());
        outcome.commandTimes().forEach(each -> sink.varint(each.position()).varint(each.nanos()));
      }
    }
  }

  private static void encodeScriptCalls(
      ScriptCallReport report, ByteSink sink, BlockWriter blocks) {
    sink.varint(report.commands().size());
    if (report.isEmpty()) {
      return;
    }
    for (CommandCount each : report.commands()) {
      sink.block(Ascii.bytes(each.fullName()));
      sink.varint(each.calls()).varint(each.failed()).varint(each.rejected());
    }
    sink.varint(report.caughtErrors().size());
    for (ErrorCount each : report.caughtErrors()) {
      sink.block(Ascii.bytes(each.code())).varint(each.count());
    }
    sink.varint(report.lines().size());
    for (Line line : report.lines()) {
      sink.u8(line.database()).varint(line.arguments().size());
      line.arguments().forEach(blocks);
    }
    sink.u8(report.linesLost() ? 1 : 0);
  }

  /**
   * Reads a message.
   *
   * @throws CorruptException if the bytes are not a valid message
   */
  static Message decode(ByteSource source) {
    int type = source.u8();
    return switch (type) {
      case EXECUTE -> decodeExecute(source);
      case RESULT, TIMED_RESULT -> decodeResult(source, type == TIMED_RESULT);
      case BLOCKED -> new Message.Blocked(group(source), source.varint());
      case WAITS_FOR_LOCK -> new Message.WaitsForLock(group(source), source.varint());
      case SERVED -> new Message.Served(group(source), source.varint());
      case WITHDRAW -> new Message.Withdraw(group(source), source.varint());
      case OPEN_SENDER -> new Message.OpenSender(group(source), source.u64());
      case SENDER_OPENED -> new Message.SenderOpened(group(source), source.varint());
      case COUNT_REPLICAS -> new Message.CountReplicas(group(source), source.signed());
      case REPLICAS_COUNTED ->
          new Message.ReplicasCounted(
              group(source),
              source.signed(),
              new ReplicaCounts((int) source.varint(), (int) source.varint()));
      case TRACK -> new Message.Track(source.u8() != 0);
      case KEYS_ACCESSED ->
          new Message.KeysAccessed(
              group(source),
              source.varint(),
              list(source, () -> new KeyUse(oneOf(USES, source), source.block())));
      case INVALIDATE_ALL -> new Message.InvalidateAll(group(source));
      default -> throw new CorruptException("message has unknown type " + type);
    };
  }

  /** Reads only the start of a {@link Message.Execute}. */
  static Message.Header decodeHeader(ByteSource source) {
    int type = source.u8();
    if (type != EXECUTE) {
      throw new CorruptException("expected a run, but the message has type " + type);
    }
    return new Message.Header(
        group(source), source.varint(), source.varint(), (source.u8() & URGENT) != 0);
  }

  private static Message decodeExecute(ByteSource source) {
    GroupId group = group(source);
    long attempt = source.varint();
    long client = source.varint();
    int flags = source.u8();
    long maxReplyBytes = source.varint();
    Message.Numbers numbers =
        (flags & LOGGED) == 0
            ? null
            : new Message.Numbers(
                source.varint(),
                source.varint(),
                source.varint(),
                source.varint(),
                (flags & RESENT) != 0,
                (flags & HAS_PREDECESSOR) == 0 ? 0 : source.varint());
    long term = (flags & HAS_TERM) == 0 ? OriginTerm.NONE : source.varint();
    int count = source.count(1);
    boolean blocking = (flags & BLOCKING) != 0;
    if (count == 0
        || count > (blocking ? 1 : ForwardingStrand.MAX_RUN_CALLS)
        || (numbers != null && (numbers.first() <= 0 || numbers.floor() < 0))) {
      throw new CorruptException("invalid run of " + count + " commands with " + numbers);
    }
    List<Call> calls = new ArrayList<>(count);
    ItemReader reader = new ItemReader(SharedPermissions::parse);
    for (int i = 0; i < count; i++) {
      calls.add(decodeCall(source, reader));
    }
    return new Message.Execute(
        group, attempt, client, numbers, term, blocking, maxReplyBytes, calls);
  }

  private static Call decodeCall(ByteSource source, ItemReader reader) {
    int flags = source.u8();
    int database = below(Databases.COUNT, source.u8());
    ClusterView.SlotRange slots =
        (flags & SCAN_SLOTS) == 0
            ? null
            : new ClusterView.SlotRange(
                below(HashSlot.COUNT, source.varint()), below(HashSlot.COUNT, source.varint()));
    return new Call(
        EntryCodec.decodeWithDatabases(source, reader),
        new Scope(database, (flags & SPLIT) != 0 ? Scope.Mode.PLAIN_SPLIT : Scope.Mode.PLAIN),
        (flags & USES_KEYS) != 0,
        (flags & CACHED) != 0,
        (flags & MONITORED) != 0,
        slots,
        stampingOf(flags),
        (flags & EXCEEDS_COORDINATOR) != 0);
  }

  private static Stamping stampingOf(int flags) {
    if ((flags & STAMPED) == 0) {
      return Stamping.NONE;
    }
    return (flags & IGNORES_LOCKS) == 0 ? Stamping.AFTER_LOCKS : Stamping.AT_ONCE;
  }

  private static Message decodeResult(ByteSource source, boolean timed) {
    GroupId group = group(source);
    long attempt = source.varint();
    long index = source.varint();
    Message.End end = oneOf(ENDS, source);
    String reason = Ascii.text(source.block());
    List<Outcome> outcomes =
        list(
            source,
            () ->
                new Outcome(
                    ReplyCodec.decode(source),
                    source.varint(),
                    list(source, () -> denial(source)),
                    decodeScriptCalls(source),
                    timed ? list(source, () -> commandTime(source)) : List.of()));
    return new Message.Result(group, attempt, index, outcomes, end, reason);
  }

  private static ScriptCallReport decodeScriptCalls(ByteSource source) {
    List<CommandCount> commands = list(source, () -> commandCount(source));
    if (commands.isEmpty()) {
      return ScriptCallReport.EMPTY;
    }
    return new ScriptCallReport(
        commands,
        list(source, () -> new ErrorCount(Ascii.text(source.block()), source.varint())),
        list(source, () -> line(source)),
        source.u8() != 0);
  }

  private static CommandTime commandTime(ByteSource source) {
    return new CommandTime(below(Integer.MAX_VALUE, source.varint()), source.varint());
  }

  private static CommandCount commandCount(ByteSource source) {
    return new CommandCount(
        Ascii.text(source.block()), source.varint(), source.varint(), source.varint());
  }

  private static Line line(ByteSource source) {
    int database = below(Databases.COUNT, source.u8());
    List<byte[]> arguments = list(source, source::block);
    if (arguments.isEmpty()) {
      throw new CorruptException("a script's call has no command name");
    }
    return new Line(database, arguments);
  }

  private static Denial denial(ByteSource source) {
    return new Denial(
        Ascii.text(source.block()),
        oneOf(REASONS, source),
        Ascii.text(source.block()),
        (int) source.signed());
  }

  private static GroupId group(ByteSource source) {
    return new GroupId(new UUID(source.u64(), source.u64()));
  }

  private static <T> List<T> list(ByteSource source, Supplier<T> element) {
    int count = source.count(1);
    if (count == 0) {
      return List.of();
    }
    List<T> elements = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      elements.add(element.get());
    }
    return elements;
  }

  private static <T> T oneOf(List<T> values, ByteSource source) {
    return values.get(below(values.size(), source.u8()));
  }

  private static int below(int limit, long value) {
    if (value < 0 || value >= limit) {
      throw new CorruptException("value " + value + " is not below " + limit);
    }
    return (int) value;
  }
}
