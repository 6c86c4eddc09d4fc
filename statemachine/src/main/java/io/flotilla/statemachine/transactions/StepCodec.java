package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.transactions.TransactionStep.Kind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Encodes a step as a command that no command table has, so that it is forwarded, chunked and
 * logged like any other. The logged kinds must stay readable forever.
 *
 * <pre>
 *   argv     := name fields effects*
 *   fields   := kind:u8, and then for
 *     LOCK        id flags:u8 count key* count (key token:signed)* [databases]
 *                 flags: 1 whole shard, 2 waits, 4 avoids blocked clients, 8 may grow, 16 yields
 *     DECIDE      id count shard* [after]  effects: the home's, then those of each shard
 *     COMMIT      id [after]               effects: one, and an empty one if it may be delayed
 *     ABORT       id
 *     RESOLVE     id shard
 *     FORGET      count id* [after]
 *     AWAIT       type:block count key* count position:u64*
 *     EVALUATE    hasId:u8 [id] sequence restarts:u8 maxReplyBytes count operation*
 *                 [time waits:u8]
 *     KEEP_ALIVE  count id*
 *   id := shard sender counter      shard := byte[20]      key := database:u8 block
 *   after := (shard index)+
 * </pre>
 */
public final class StepCodec {
  /**
   * Stands for the steps that are not logged in a read request. The state machine runs them itself.
   */
  public static final Command UNLOGGED =
      CommandSpec.read("TRANSACTIONSTEP fields", (context, arguments) -> RedisErrors.SYNTAX)
          .withoutFlags(CommandFlag.READONLY)
          .traits(CommandTrait.DIFFERS_WHEN_LOGGED)
          .command();

  private static final byte[] NAME = Ascii.bytes("\0step");
  private static final List<Kind> KINDS = List.of(Kind.values());
  private static final int SHARD_BYTES = 20;

  private static final int WHOLE_SHARD = 1;
  private static final int WAITS = 2;
  private static final int AVOIDS_BLOCKED_CLIENTS = 4;
  private static final int MAY_GROW = 8;
  private static final int YIELDS = 16;

  private static final int CALL = 0;
  private static final int VERSION = 1;
  private static final int STREAM_POSITION = 2;
  private static final int SOURCE = 3;
  private static final int ENVIRONMENT = 4;
  private static final int PEEK = 5;
  private static final int WATCH = 6;
  private static final int IS_LOCKED = 7;

  private StepCodec() {}

  /** The kind of the step; null if this is any other command. */
  public static @Nullable Kind kindOf(byte[][] argv) {
    return argv.length > 1 && Arrays.equals(argv[0], NAME) ? KINDS.get(argv[1][0]) : null;
  }

  /** The kind of the step that an item carries, forwarded or not; null for any other item. */
  public static @Nullable Kind kindOf(BatchItem item) {
    BatchItem inner = item instanceof BatchItem.Forwarded forwarded ? forwarded.item() : item;
    return inner instanceof BatchItem.Single single ? kindOf(single.argv()) : null;
  }

  /** The dependencies of the step that a logged item carries; none for any other item. */
  public static Dependencies dependenciesOf(BatchItem item) {
    if (item instanceof BatchItem.Chunked chunked) {
      return chunked.after();
    }
    if (item instanceof BatchItem.Forwarded forwarded
        && forwarded.item() instanceof BatchItem.Single single) {
      Kind kind = kindOf(single.argv());
      if (kind == Kind.DECIDE || kind == Kind.COMMIT || kind == Kind.FORGET) {
        return decode(single.argv()).after();
      }
    }
    return Dependencies.NONE;
  }

  /** Whether the step is an evaluation without a transaction ID. */
  public static boolean isReadWithoutLocks(byte[][] argv) {
    return kindOf(argv) == Kind.EVALUATE && argv[1][1] == 0;
  }

  /** Whether it is a step whose reply no client waits for. */
  public static boolean mayBeDelayed(byte[][] argv) {
    Kind kind = kindOf(argv);
    return kind == Kind.FORGET || (kind == Kind.COMMIT && argv.length > 3);
  }

  /** Encodes a step. Effects are not copied. */
  public static byte[][] encode(TransactionStep step) {
    ByteSink sink = new ByteSink(128).u8(KINDS.indexOf(step.kind()));
    List<Effects> effects = new ArrayList<>();
    switch (step) {
      case TransactionStep.Lock lock -> {
        write(lock.id(), sink)
            .u8(
                (lock.wholeShard() ? WHOLE_SHARD : 0)
                    | (lock.waits() ? WAITS : 0)
                    | (lock.avoidsBlockedClients() ? AVOIDS_BLOCKED_CLIENTS : 0)
                    | (lock.mayGrow() ? MAY_GROW : 0)
                    | (lock.yields() ? YIELDS : 0));
        writeAll(lock.keys(), sink, key -> write(key, sink));
        writeAll(
            lock.watched(),
            sink,
            each -> sink.u8(each.database()).block(each.key()).signed(each.version()));
        if (lock.databases() != 0 && !lock.wholeShard()) {
          sink.varint(lock.databases());
        }
      }
      case TransactionStep.Decide decide -> {
        writeAll(decide.others().keySet(), write(decide.id(), sink), shard -> write(shard, sink));
        effects.add(decide.own());
        effects.addAll(decide.others().values());
      }
      case TransactionStep.Commit commit -> {
        write(commit.id(), sink);
        effects.add(commit.effects());
        if (commit.mayBeDelayed()) {
          effects.add(Effects.NONE);
        }
      }
      case TransactionStep.Abort abort -> write(abort.id(), sink);
      case TransactionStep.Resolve resolve ->
          write(resolve.participant(), write(resolve.id(), sink));
      case TransactionStep.Forget forget -> writeAll(forget.ids(), sink, id -> write(id, sink));
      case TransactionStep.KeepAlive alive -> writeAll(alive.ids(), sink, id -> write(id, sink));
      case TransactionStep.Await await -> {
        sink.block(Ascii.bytes(await.type().toString()));
        writeAll(await.keys(), sink, key -> write(key, sink));
        writeAll(await.positions(), sink, sink::u64);
      }
      case TransactionStep.Evaluate evaluate -> {
        TransactionId id = evaluate.id();
        sink.u8(id == null ? 0 : 1);
        if (id != null) {
          write(id, sink);
        }
        sink.varint(evaluate.sequence())
            .u8(evaluate.restarts() ? 1 : 0)
            .varint(evaluate.maxReplyBytes());
        writeAll(evaluate.operations(), sink, operation -> write(operation, sink));
        if (evaluate.timeMillis() != 0 || !evaluate.waits()) {
          sink.varint(evaluate.timeMillis()).u8(evaluate.waits() ? 1 : 0);
        }
      }
    }
    step.after().indexes().forEach((shard, index) -> write(shard, sink).varint(index));
    byte[][] argv = new byte[2 + effects.size()][];
    Arrays.setAll(
        argv, i -> i == 0 ? NAME : i == 1 ? sink.toByteArray() : effects.get(i - 2).bytes());
    return argv;
  }

  /** Decodes a command for which {@link #kindOf} is not null. */
  public static TransactionStep decode(byte[][] argv) {
    ByteSource source = new ByteSource(argv[1]);
    return switch (KINDS.get(source.u8())) {
      case LOCK -> lock(source);
      case DECIDE -> {
        TransactionId id = id(source);
        SortedMap<ShardId, Effects> others = new TreeMap<>();
        list(source, () -> shard(source))
            .forEach(shard -> others.put(shard, new Effects(argv[3 + others.size()])));
        yield new TransactionStep.Decide(id, new Effects(argv[2]), others, after(source));
      }
      case COMMIT ->
          new TransactionStep.Commit(
              id(source), new Effects(argv[2]), after(source), mayBeDelayed(argv));
      case ABORT -> new TransactionStep.Abort(id(source));
      case RESOLVE -> new TransactionStep.Resolve(id(source), shard(source));
      case FORGET -> new TransactionStep.Forget(list(source, () -> id(source)), after(source));
      case KEEP_ALIVE -> new TransactionStep.KeepAlive(list(source, () -> id(source)));
      case AWAIT ->
          new TransactionStep.Await(
              type(source), list(source, () -> key(source)), list(source, source::u64));
      case EVALUATE ->
          new TransactionStep.Evaluate(
              source.u8() == 0 ? null : id(source),
              (int) source.varint(),
              source.u8() != 0,
              source.varint(),
              list(source, () -> operation(source)),
              source.remaining() == 0 ? 0 : source.varint(),
              source.remaining() == 0 || source.u8() != 0);
    };
  }

  private static Dependencies after(ByteSource source) {
    SortedMap<ShardId, Long> indexes = new TreeMap<>();
    while (source.remaining() > 0) {
      indexes.put(shard(source), source.varint());
    }
    return new Dependencies(indexes);
  }

  private static TransactionStep lock(ByteSource source) {
    TransactionId id = id(source);
    int flags = source.u8();
    List<DatabaseKey> keys = list(source, () -> key(source));
    List<BatchItem.Watched> watched =
        list(
            source,
            () -> {
              DatabaseKey key = key(source);
              return new BatchItem.Watched(key.key(), source.signed(), key.database());
            });
    int databases = source.remaining() == 0 ? 0 : (int) source.varint();
    return new TransactionStep.Lock(
        id,
        keys,
        watched,
        (flags & WHOLE_SHARD) != 0 ? TransactionStep.Lock.ALL_DATABASES : databases,
        (flags & WAITS) != 0,
        (flags & AVOIDS_BLOCKED_CLIENTS) != 0,
        (flags & MAY_GROW) != 0,
        (flags & YIELDS) != 0);
  }

  private static void write(Operation operation, ByteSink sink) {
    switch (operation) {
      case Operation.Call call -> Effects.write(call, sink.u8(CALL));
      case Operation.Version version -> write(version.key(), sink.u8(VERSION));
      case Operation.StreamPosition position -> write(position.key(), sink.u8(STREAM_POSITION));
      case Operation.Peek peek -> {
        write(peek.key(), sink.u8(PEEK));
        sink.varint(peek.maxBytes());
      }
      case Operation.Watch watch -> {
        write(watch.key(), sink.u8(WATCH));
        sink.signed(watch.token());
      }
      case Operation.IsLocked query -> write(query.key(), sink.u8(IS_LOCKED));
      case Operation.Source script ->
          sink.u8(SOURCE).block(Ascii.bytes(script.sha1())).u8(script.wantsText() ? 1 : 0);
      case Operation.Environment known ->
          sink.u8(ENVIRONMENT).varint(known.settingsVersion()).varint(known.librariesVersion());
    }
  }

  private static Operation operation(ByteSource source) {
    int kind = source.u8();
    return switch (kind) {
      case CALL -> Effects.read(source);
      case VERSION -> new Operation.Version(key(source));
      case STREAM_POSITION -> new Operation.StreamPosition(key(source));
      case PEEK -> new Operation.Peek(key(source), (int) source.varint());
      case WATCH -> new Operation.Watch(key(source), source.signed());
      case IS_LOCKED -> new Operation.IsLocked(key(source));
      case SOURCE -> new Operation.Source(Ascii.text(source.block()), source.u8() != 0);
      case ENVIRONMENT -> new Operation.Environment(source.varint(), source.varint());
      default -> throw new CorruptException("transaction step has unknown operation " + kind);
    };
  }

  private static DataType<?> type(ByteSource source) {
    String name = Ascii.text(source.block());
    return Stream.<DataType<?>>of(DataType.LIST, DataType.SORTED_SET, DataType.STREAM)
        .filter(type -> type.toString().equals(name))
        .findFirst()
        .orElseThrow(() -> new CorruptException("transaction step has unknown type " + name));
  }

  private static ByteSink write(TransactionId id, ByteSink sink) {
    return write(id.home(), sink).varint(id.sender()).varint(id.counter());
  }

  private static TransactionId id(ByteSource source) {
    return new TransactionId(shard(source), source.varint(), source.varint());
  }

  static ByteSink write(ShardId shard, ByteSink sink) {
    return sink.raw(HexFormat.of().parseHex(shard.hex()), 0, SHARD_BYTES);
  }

  static ShardId shard(ByteSource source) {
    return new ShardId(HexFormat.of().formatHex(source.raw(SHARD_BYTES)));
  }

  private static void write(DatabaseKey key, ByteSink sink) {
    sink.u8(key.database()).block(key.key());
  }

  private static DatabaseKey key(ByteSource source) {
    return new DatabaseKey(database(source), source.block());
  }

  static int database(ByteSource source) {
    int database = source.u8();
    if (!DatabaseArguments.exists(database)) {
      throw new CorruptException("transaction step has invalid database " + database);
    }
    return database;
  }

  static <T> void writeAll(Collection<T> elements, ByteSink sink, Consumer<T> writer) {
    sink.varint(elements.size());
    elements.forEach(writer);
  }

  static <T> List<T> list(ByteSource source, Supplier<T> element) {
    int count = source.count(1);
    List<T> elements = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      elements.add(element.get());
    }
    return elements;
  }
}
