package io.flotilla.statemachine.coordinator;

import static io.flotilla.statemachine.coordinator.Execution.await;
import static io.flotilla.statemachine.coordinator.Execution.known;
import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Operation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Expresses commands across shards as calls that each fit one shard, so that they do not transfer
 * whole values. Each has the reply and the effect of the original.
 */
final class Rewrites {
  private static final byte[] TYPE = Ascii.bytes("TYPE");
  private static final Reply NO_TYPE = new Reply.Simple("none");

  /** XREADGROUP with CLAIM can succeed without any write, so it is retried at least this often. */
  private static final long MAX_CLAIM_POLL_MILLIS = 1000;

  private static final long MIN_CLAIM_POLL_MILLIS = 20;

  /** A command with its keys, and their positions among its arguments. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Original(
      int database, Command command, byte[][] argv, List<DatabaseKey> keys, int[] indexes) {
    /** The command for some of its keys, each of which has {@code stride} arguments. */
    byte[][] restrictedTo(List<Integer> positions, int stride) {
      List<byte[]> all = Arrays.asList(argv);
      List<byte[]> part = new ArrayList<>(all.subList(0, indexes[0]));
      if (command.reference().contains(" numkeys ")) {
        part.set(part.size() - 1, Ascii.bytes(Integer.toString(positions.size())));
      }
      positions.forEach(
          position -> part.addAll(all.subList(indexes[position], indexes[position] + stride)));
      part.addAll(all.subList(end(stride), argv.length));
      return part.toArray(byte[][]::new);
    }

    /** The position after the arguments of the last key. */
    int end(int stride) {
      return indexes[indexes.length - 1] + stride;
    }

    Original with(Command other, byte[][] arguments) {
      return new Original(database, other, arguments, keys, indexes);
    }
  }

  private final Execution execution;
  private @Nullable Wait wait;

  Rewrites(Execution execution) {
    this.execution = execution;
  }

  /** What the last command waits for, if it may block. */
  @Nullable Wait lastWait() {
    return wait;
  }

  /** Whether its rewrite must read before it knows what to write. */
  static boolean pops(Command command) {
    String name = command.fullName();
    return command.writes() && (name.contains("pop") || name.matches("b?lmove|smove"));
  }

  /** Returns null if the command has no rewrite. */
  @Nullable Supplier<Reply> rewrite(
      int database, Command command, byte[][] argv, List<DatabaseKey> keys) {
    Original call =
        new Original(database, command, argv, keys, requireNonNull(command.keyIndexes(argv)));
    return switch (command.fullName()) {
      case "mget", "json.mget" -> get(call);
      case "del", "unlink", "exists", "touch" -> sum(split(call, 1, groups(call)));
      case "mset" -> call.end(2) == argv.length ? set(call, Reply.OK) : known(withoutKeys(call));
      case "msetnx" ->
          call.end(2) == argv.length ? setIfNoneExists(call) : known(withoutKeys(call));
      case "msetex" -> setWithOptions(call);
      case "json.mset" ->
          known(call.end(3) == argv.length ? setDocuments(call) : withoutKeys(call));
      case "blpop", "brpop", "lmpop", "blmpop" -> pop(call, DataType.LIST);
      case "bzpopmin", "bzpopmax", "zmpop", "bzmpop" -> pop(call, DataType.SORTED_SET);
      case "rpoplpush", "brpoplpush" -> known(moveElement(call, false, true));
      case "lmove", "blmove" ->
          known(
              moveElement(
                  call,
                  Ascii.equalsIgnoreCase(argv[3], "LEFT"),
                  Ascii.equalsIgnoreCase(argv[4], "LEFT")));
      case "smove" -> known(moveMember(call));
      case "xread", "xreadgroup" ->
          known(call.end(1) + keys.size() == argv.length ? readStreams(call) : withoutKeys(call));
      default -> null;
    };
  }

  private Reply withoutKeys(Original call) {
    return execution.runWithoutKeys(call.database, call.argv);
  }

  private Supplier<Reply> send(Original call, String name, byte[]... arguments) {
    return execution.send(call.database, command(name, arguments));
  }

  /** Queues a write whose failure fails the request, because the other writes depend on it. */
  private void mustWrite(Original call, byte[][] argv) {
    var unused = execution.send(execution.newCall(call.database, argv), true);
  }

  private static byte[][] command(String name, byte[]... arguments) {
    return Stream.concat(Stream.of(Ascii.bytes(name)), Arrays.stream(arguments))
        .toArray(byte[][]::new);
  }

  // ---------------------------------------------------------------- independent keys

  /** The positions of the keys that can share a call. */
  private List<List<Integer>> groups(Original call) {
    boolean bySlot = execution.separatesSlots(call.command);
    Map<Object, List<Integer>> groups = new LinkedHashMap<>();
    for (int i = 0; i < call.keys.size(); i++) {
      int slot = call.keys.get(i).owningSlot();
      ShardId owner = execution.attempt.placement().owner(slot);
      groups
          .computeIfAbsent(
              bySlot || owner == null ? (Object) slot : owner, unused -> new ArrayList<>())
          .add(i);
    }
    return List.copyOf(groups.values());
  }

  private List<Supplier<Reply>> split(Original call, int stride, List<List<Integer>> groups) {
    return groups.stream()
        .map(group -> execution.send(call.database, call.restrictedTo(group, stride)))
        .toList();
  }

  private Supplier<Reply> get(Original call) {
    List<List<Integer>> groups = groups(call);
    List<Supplier<Reply>> parts = split(call, 1, groups);
    return () -> {
      Reply[] values = new Reply[call.keys.size()];
      for (int i = 0; i < groups.size(); i++) {
        if (!(parts.get(i).get() instanceof Reply.Array part)) {
          return parts.get(i).get();
        }
        for (int j = 0; j < part.elements().size(); j++) {
          values[groups.get(i).get(j)] = part.elements().get(j);
        }
      }
      return Reply.array(values);
    };
  }

  private static Supplier<Reply> sum(List<Supplier<Reply>> parts) {
    return () ->
        Reply.integer(await(parts).stream().mapToLong(each -> ((Reply.Int) each).value()).sum());
  }

  private Supplier<Reply> set(Original call, Reply reply) {
    groups(call).forEach(group -> mustWrite(call, call.restrictedTo(group, 2)));
    return known(reply);
  }

  private long countExisting(Original call) {
    return ((Reply.Int)
            sum(call.keys.stream().map(key -> send(call, "EXISTS", key.key())).toList()).get())
        .value();
  }

  private Supplier<Reply> setIfNoneExists(Original call) {
    byte[][] mset = call.argv.clone();
    mset[0] = Ascii.bytes("MSET");
    return countExisting(call) > 0
        ? known(Reply.ZERO)
        : set(call.with(call.command, mset), Reply.ONE);
  }

  private Supplier<Reply> setWithOptions(Original call) {
    if (call.end(2) > call.argv.length) {
      return known(withoutKeys(call));
    }
    if (execution.runWithoutKeys(call.database, call.restrictedTo(List.of(0), 2))
        instanceof Reply.Error error) {
      return known(error);
    }
    List<byte[]> unconditional = new ArrayList<>();
    for (int i = 0; i < call.argv.length; i++) {
      boolean needsAll = Ascii.equalsIgnoreCase(call.argv[i], "XX");
      if (i < call.end(2) || !(needsAll || Ascii.equalsIgnoreCase(call.argv[i], "NX"))) {
        unconditional.add(call.argv[i]);
      } else if (countExisting(call) != (needsAll ? call.keys.size() : 0)) {
        return known(Reply.ZERO);
      }
    }
    return set(call.with(call.command, unconditional.toArray(byte[][]::new)), Reply.ONE);
  }

  private Reply setDocuments(Original call) {
    return execution.attempt.allOrNothing(() -> {
      List<Reply> replies = await(split(call, 3, groups(call)));
      return firstError(replies)
          .orElse(
              replies.stream().filter(each -> !each.equals(Reply.OK)).findFirst().orElse(Reply.OK));
    });
  }

  private static Optional<Reply> firstError(List<Reply> replies) {
    return replies.stream().filter(Reply.Error.class::isInstance).findFirst();
  }

  // ---------------------------------------------------------------- lists, sets and sorted sets

  /** Pops from the first key that exists. */
  private Supplier<Reply> pop(Original call, DataType<?> type) {
    wait = new Wait(type, call.keys, List.of(), call.argv, Long.MAX_VALUE);
    List<Reply> types =
        await(
            call.keys.stream().map(key -> execution.send(call.database, TYPE, key.key())).toList());
    boolean staysBlocked =
        execution.hasWaited && !types.contains(new Reply.Simple(type.toString()));
    for (int i = 0; i < types.size() && !staysBlocked; i++) {
      if (!types.get(i).equals(NO_TYPE)) {
        return execution.send(call.database, call.restrictedTo(List.of(i), 1));
      }
    }
    return known(withoutKeys(call));
  }

  private Reply moveElement(Original call, boolean fromLeft, boolean toLeft) {
    Reply ifAbsent = withoutKeys(call);
    if (ifAbsent instanceof Reply.Error) {
      return ifAbsent;
    }
    wait = new Wait(DataType.LIST, call.keys.subList(0, 1), List.of(), call.argv, Long.MAX_VALUE);
    Supplier<Reply> source = send(call, "LINDEX", call.argv[1], Ascii.bytes(fromLeft ? "0" : "-1"));
    Supplier<Reply> destination = send(call, "LLEN", call.argv[2]);
    if (!(source.get() instanceof Reply.Bulk element)) {
      return source.get() instanceof Reply.Error && !execution.hasWaited ? source.get() : ifAbsent;
    }
    if (destination.get() instanceof Reply.Error error) {
      return error;
    }
    if (Routing.fitOneShard(
        execution.attempt.placement(), call.keys, execution.separatesSlots(call.command))) {
      return execution.send(call.database, call.argv).get();
    }
    mustWrite(call, command(toLeft ? "LPUSH" : "RPUSH", call.argv[2], element.bytes()));
    mustWrite(call, command(fromLeft ? "LPOP" : "RPOP", call.argv[1]));
    return element;
  }

  private Reply moveMember(Original call) {
    byte[][] argv = call.argv;
    List<Reply> found =
        await(
            List.of(
                send(call, "SCARD", argv[1]),
                send(call, "SCARD", argv[2]),
                send(call, "SISMEMBER", argv[1], argv[3])));
    if (found.getFirst().equals(Reply.ZERO)) {
      return Reply.ZERO;
    }
    Reply reply = firstError(found).orElse(found.getLast());
    if (reply.equals(Reply.ONE)) {
      mustWrite(call, command("SREM", argv[1], argv[3]));
      mustWrite(call, command("SADD", argv[2], argv[3]));
    }
    return reply;
  }

  // ---------------------------------------------------------------- streams

  private Reply readStreams(Original call) {
    int count = call.keys.size();
    return execution.attempt.allOrNothing(() -> {
      List<Supplier<Reply>> parts = new ArrayList<>();
      for (int index : call.indexes) {
        byte[][] one = Arrays.copyOf(call.argv, call.indexes[0] + 2);
        one[one.length - 2] = call.argv[index];
        one[one.length - 1] = call.argv[index + count];
        // As in a script, it does not block.
        parts.add(execution.send(new Operation.Call(call.database, 0, true, one, null), false));
      }
      List<Supplier<Reply>> positions =
          !execution.isBlocking()
              ? List.of()
              : call.keys.stream()
                  .map(key ->
                      execution.attempt.read(List.of(key), new Operation.StreamPosition(key)))
                  .toList();
      List<Reply> replies = await(parts);
      wait = positions.isEmpty() ? null : streamWait(call, await(positions));
      Reply found = merge(replies);
      // As in Redis, only XREADGROUP stops waiting when one of its streams is replaced.
      boolean staysBlocked =
          execution.hasWaited && !call.command.writes() && found.equals(Reply.NIL_ARRAY);
      return staysBlocked ? found : firstError(replies).orElse(found);
    });
  }

  private static Reply merge(List<Reply> replies) {
    List<Reply> streams = new ArrayList<>();
    for (Reply each : replies) {
      if (each instanceof Reply.MapOfPairs stream) {
        streams.addAll(stream.keysAndValues());
      }
    }
    return streams.isEmpty() ? Reply.NIL_ARRAY : new Reply.MapOfPairs(streams);
  }

  /** Returns null if the command has no BLOCK option. */
  private static @Nullable Wait streamWait(Original call, List<Reply> replies) {
    byte[][] retryArgv = call.argv.clone();
    List<Long> positions = new ArrayList<>();
    for (int i = 0; i < replies.size(); i++) {
      List<? extends Reply> fields = ((Reply.Array) replies.get(i)).elements();
      positions.add(((Reply.Int) fields.getFirst()).value());
      int idIndex = call.indexes[i] + replies.size();
      if (Ascii.equalsIgnoreCase(retryArgv[idIndex], "$")
          || Ascii.equalsIgnoreCase(retryArgv[idIndex], "+")) {
        retryArgv[idIndex] = ((Reply.Bulk) fields.getLast()).bytes();
      }
    }
    boolean blocks = false;
    long maxMillis = Long.MAX_VALUE;
    for (int i = 1; i + 1 < call.indexes[0]; i++) {
      blocks |= Ascii.equalsIgnoreCase(retryArgv[i], "BLOCK");
      if (Ascii.equalsIgnoreCase(retryArgv[i], "GROUP")) {
        i += 2;
      } else if (Ascii.equalsIgnoreCase(retryArgv[i], "CLAIM")
          && Integers.isStrict(retryArgv[i + 1])) {
        maxMillis =
            Math.clamp(
                Integers.parseStrict(retryArgv[i + 1]) / 10,
                MIN_CLAIM_POLL_MILLIS,
                MAX_CLAIM_POLL_MILLIS);
      }
    }
    return blocks ? new Wait(DataType.STREAM, call.keys, positions, retryArgv, maxMillis) : null;
  }
}
