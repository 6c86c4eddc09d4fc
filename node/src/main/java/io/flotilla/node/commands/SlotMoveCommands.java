package io.flotilla.node.commands;

import io.flotilla.node.errands.ClusterErrand;
import io.flotilla.node.errands.MetadataEdits;
import io.flotilla.node.errands.MultiStepChange;
import io.flotilla.node.errands.Patience;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.migration.MoveException;
import io.flotilla.node.migration.SlotOperations;
import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.NodeFeature;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.Operation;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.metadata.SlotRanges;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.BitSet;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Redis's and Valkey's words for moving slots, as ways to begin, await and show a move of ours.
 *
 * <p>{@code redis-cli --cluster reshard} says SETSLOT IMPORTING, SETSLOT MIGRATING, MIGRATE until
 * no key is left, and SETSLOT NODE. Here MIGRATING begins the whole move and the rest waits for it,
 * so a tool that dies half-way leaves nothing open. A node stands for the shard with the fewest
 * slots among those that it leads.
 */
public final class SlotMoveCommands implements NodeFeature {
  static final List<Row> ROWS =
      List.of(
          row(
                  "CLUSTER SETSLOT slot <IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE>",
                  "3.0.0",
                  "Begins, awaits or cancels the move of a hash slot to a node.")
              .arity(-4),
          row(
                  "CLUSTER MIGRATESLOTS <SLOTSRANGE start-slot end-slot [start-slot end-slot ...] NODE node-id>",
                  "9.0.0",
                  "Begins to move hash slots to other nodes.")
              .arity(-4),
          row(
              "CLUSTER GETSLOTMIGRATIONS",
              "9.0.0",
              "Lists the moves of hash slots that run or have ended lately."),
          row("CLUSTER CANCELSLOTMIGRATIONS", "9.0.0", "Cancels all moves of hash slots."));

  /** For one slot, however large. */
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private static final String BAD_ACTION =
      "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP";

  private final SlotOperations operations;

  public SlotMoveCommands(SlotOperations operations) {
    this.operations = operations;
  }

  private static Row row(String reference, String since, String summary) {
    return Row.node(reference)
        .since(since)
        .summary(summary)
        .complexity("O(N) where N is the number of slots")
        .flags(Flag.ADMIN, Flag.STALE, Flag.NO_ASYNC_LOADING);
  }

  @Override
  public void bind(Bindings bindings) {
    bindings
        .run("cluster|setslot", errand(this::setSlot))
        .run("cluster|migrateslots", errand(this::migrateSlots))
        .run("cluster|getslotmigrations", errand(arguments -> list()))
        .run("cluster|cancelslotmigrations", errand(arguments -> cancelAll()))
        .run("migrate", errand(this::migrate));
  }

  private static ClusterErrand errand(Function<Arguments, Reply> work) {
    return new ClusterErrand(
        Target.NODE, argv -> withClientErrors(() -> work.apply(new Arguments(argv))));
  }

  private static <T> T withClientErrors(Supplier<T> work) {
    try {
      return work.get();
    } catch (MoveException e) {
      throw new CommandException("ERR " + e.getMessage());
    } catch (MetadataUnavailableException e) {
      throw MetadataEdits.errorOf(e);
    }
  }

  private Reply setSlot(Arguments arguments) {
    int slot = slot(arguments, 2);
    boolean ofNode =
        arguments.count() == 5 || (arguments.count() == 7 && arguments.is(5, "TIMEOUT"));
    if (arguments.count() == 4 && arguments.is(3, "STABLE")) {
      // One slot's word does not stop an operator's move of many.
      moveOf(operations.newest(), slot)
          .filter(move -> SlotOperations.slotsOf(move).size() == 1)
          .ifPresent(move -> operations.cancel(move.getNumber()));
    } else if (ofNode && arguments.is(3, "IMPORTING")) {
      checkKnown(arguments.text(4));
    } else if (ofNode && arguments.is(3, "MIGRATING")) {
      send(slot, arguments.text(4));
    } else if (ofNode && arguments.is(3, "NODE")) {
      send(slot, arguments.text(4)).ifPresent(this::awaitDone);
    } else {
      return Reply.error(BAD_ACTION);
    }
    return Reply.OK;
  }

  private static int slot(Arguments arguments, int place) {
    Reply.Error bad = new Reply.Error("ERR Invalid or out of range slot");
    long slot = arguments.integer(place, bad);
    if (slot < 0 || slot >= HashSlot.COUNT) {
      throw new CommandException(bad);
    }
    return (int) slot;
  }

  private void checkKnown(String node) {
    if (operations.known().getNodesList().stream().noneMatch(each -> each.getId().equals(node))) {
      throw new CommandException("ERR I don't know about node " + node);
    }
  }

  private static Optional<Operation> moveOf(MetadataState state, int slot) {
    return SlotOperations.running(state)
        .filter(each -> SlotOperations.slotsOf(each).has(slot))
        .findAny();
  }

  /** Begins the move of a slot unless it is on its way there; nothing if it is there. */
  private Optional<Operation> send(int slot, String node) {
    checkKnown(node);
    MetadataState state = operations.newest();
    Optional<Operation> moving = moveOf(state, slot);
    if (moving.isPresent() && destination(state, moving.get()).getLeader().equals(node)) {
      return moving;
    }
    if (moving.isEmpty()
        && ledBy(state, node).anyMatch(shard -> SlotRanges.ownedBy(shard, state).has(slot))) {
      return Optional.empty();
    }
    return Optional.of(
        operations.begin(SlotSet.of(IntStream.of(slot)), shardFor(state, node), false));
  }

  private static Shard destination(MetadataState state, Operation move) {
    return SlotOperations.shard(state, move.getMoveSlots().getToShard());
  }

  private static Stream<Shard> ledBy(MetadataState state, String node) {
    return state.getShardsList().stream().filter(shard -> shard.getLeader().equals(node));
  }

  private static Shard shardFor(MetadataState state, String node) {
    return ledBy(state, node)
        .min(Comparator.comparingInt(shard -> SlotRanges.ownedBy(shard, state).size()))
        .orElseThrow(() -> new CommandException("ERR Target node is not a master"));
  }

  private void awaitDone(Operation move) {
    Supplier<Operation> now = () -> SlotOperations.get(operations.known(), move.getNumber());
    if (!new Patience(PATIENCE)
        .until(() -> now.get().getState() != Operation.State.STATE_RUNNING)) {
      throw new CommandException(
          "TIMEOUT outcome unknown: the slot is still on its way; see 'flotilla operations'");
    }
    if (now.get().getState() != Operation.State.STATE_DONE) {
      throw new CommandException("ERR the move has stopped; see 'flotilla operations'");
    }
  }

  private Reply migrate(Arguments arguments) {
    byte[] key = MigrateCommand.firstKey(arguments.all());
    if (key == null) {
      return new Reply.Simple("NOKEY");
    }
    MetadataState state = operations.known();
    Optional<Operation> last =
        state.getOperationsList().reversed().stream()
            .filter(each -> SlotOperations.slotsOf(each).has(HashSlot.of(key)))
            .findFirst();
    if (last.isEmpty()
        || !isAt(state, destination(state, last.get()), arguments.text(1), arguments.text(2))) {
      return Reply.error(
          "ERR MIGRATE makes no sense on Flotilla: a key that is between two servers is acknowledged by neither; move its slot"
              + " with CLUSTER SETSLOT, or copy it with DUMP and RESTORE, then remove it");
    }
    awaitDone(last.get());
    return Reply.OK;
  }

  private static boolean isAt(MetadataState state, Shard shard, String host, String port) {
    return state.getNodesList().stream()
        .filter(node -> shard.getReplicasList().contains(node.getId()))
        .map(Node::getClient)
        .anyMatch(address ->
            address.getHost().equals(host) && Integer.toString(address.getPort()).equals(port));
  }

  /** All of it is read and checked before the first move begins. */
  private Reply migrateSlots(Arguments arguments) {
    Map<SlotSet, String> nodes = new LinkedHashMap<>();
    BitSet named = new BitSet();
    for (int place = 2; place < arguments.count(); place += 2) {
      if (!arguments.is(place++, "SLOTSRANGE")) {
        throw arguments.syntaxError();
      }
      BitSet slots = new BitSet();
      for (; place + 1 < arguments.count() && !arguments.is(place, "NODE"); place += 2) {
        int first = slot(arguments, place);
        int last = slot(arguments, place + 1);
        if (first > last) {
          return Reply.error(
              "ERR start slot number " + first + " is greater than end slot number " + last);
        }
        slots.set(first, last + 1);
      }
      if (slots.isEmpty() || place + 1 >= arguments.count()) {
        throw arguments.syntaxError();
      }
      if (named.intersects(slots)) {
        return Reply.error("ERR Slot ranges in migrations overlap");
      }
      named.or(slots);
      checkKnown(arguments.text(place + 1));
      nodes.put(SlotSet.of(slots.stream()), arguments.text(place + 1));
    }
    MetadataState state = operations.newest();
    nodes.values().forEach(node -> shardFor(state, node));
    SlotOperations.running(state)
        .map(move -> SlotOperations.slotsOf(move).where(named::get))
        .filter(both -> !both.isEmpty())
        .findAny()
        .ifPresent(both -> {
          throw new CommandException("ERR slot " + both.first() + " is moving already");
        });
    MultiStepChange moves = new MultiStepChange();
    nodes.forEach((slots, node) ->
        moves.change(
            () -> withClientErrors(() -> operations.begin(slots, shardFor(state, node), false))));
    return Reply.OK;
  }

  private Reply list() {
    MetadataState state = operations.known();
    return Reply.array(
        state.getOperationsList().reversed().stream()
            .filter(Operation::hasMoveSlots)
            .map(move -> described(state, move))
            .toList());
  }

  private static Reply described(MetadataState state, Operation move) {
    Map<String, Reply> fields = new LinkedHashMap<>();
    fields.put("name", Reply.bulk(Long.toString(move.getNumber())));
    fields.put("operation", Reply.bulk("EXPORT"));
    fields.put(
        "slot_ranges",
        Reply.bulk(
            String.join(
                " ", SlotOperations.slotsOf(move).ranges((first, last) -> first + "-" + last))));
    fields.put("target_node", Reply.bulk(destination(state, move).getLeader()));
    fields.put("create_time", Reply.integer(move.getBegunMillis() / 1000));
    fields.put("last_update_time", Reply.integer(move.getUpdatedMillis() / 1000));
    fields.put(
        "state",
        Reply.bulk(
            switch (move.getState()) {
              case STATE_RUNNING -> "replicating";
              case STATE_DONE -> "success";
              case STATE_CANCELLED -> "cancelled";
              default -> "failed";
            }));
    fields.put("message", Reply.bulk(move.getNote()));
    return new Reply.Map(
        fields.entrySet().stream()
            .flatMap(field -> Stream.of(Reply.bulk(field.getKey()), field.getValue()))
            .toList());
  }

  private Reply cancelAll() {
    List<Operation> running =
        SlotOperations.running(operations.newest()).filter(Operation::hasMoveSlots).toList();
    MultiStepChange cancellations = new MultiStepChange();
    running.forEach(move ->
        cancellations.change(() -> withClientErrors(() -> operations.cancel(move.getNumber()))));
    return running.isEmpty() ? Reply.error("ERR No migrations ongoing") : Reply.OK;
  }
}
