package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.metadata.ClusterView.SlotRange;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.keys.SlotUsage;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** CLUSTER SLOT-STATS: the number and size of the keys in each slot that DBSIZE covers. */
public final class SlotStatsCommand extends ShardQueryRunner implements EntryCommand {
  public static final CommandSpec SPEC =
      CommandSpec.node(
              "CLUSTER SLOT-STATS <SLOTSRANGE start-slot end-slot | ORDERBY metric [LIMIT limit] [ASC | DESC]>")
          .arity(-4)
          .since("8.2.0")
          .level(FeatureLevel.REDIS_8)
          .summary("Returns the number and size of the keys in this node's slots.")
          .complexity("O(N log N) where N is the number of slots")
          .flags(CommandFlag.LOADING, CommandFlag.STALE)
          .tips("nondeterministic_output", "request_policy:all_shards");

  private static final byte[][] QUERY_ARGUMENTS = {Ascii.bytes("SLOTUSAGE")};
  private static final Reply KEY_COUNT = Reply.bulk("key-count");
  private static final Reply MEMORY_BYTES = Reply.bulk("memory-bytes");
  private static final Reply.Error BAD_LIMIT =
      new Reply.Error("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");

  /** The slots to report. The sort is stable, so slots that compare equal stay in slot order. */
  private record Selection(int first, int last, Comparator<SlotUsage> order, long limit) {}

  @Override
  void query(Session session, ClientRequest request, Arguments arguments) {
    query(session, request, parse(arguments), null, request);
  }

  @Override
  public byte[][] argv(Session session, byte[][] argv) {
    return QUERY_ARGUMENTS;
  }

  @Override
  public void finish(
      Session session, ClientRequest queued, Reply fromShard, NodeCommand.ReplyCallback callback) {
    if (fromShard instanceof Reply.Array atPosition) {
      queryInExec(session, queued, atPosition, callback);
    } else {
      callback.complete(fromShard);
    }
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, NodeCommand.ReplyCallback callback) {
    queryInExec(session, queued, null, callback);
  }

  private static void queryInExec(
      Session session,
      ClientRequest queued,
      Reply.@Nullable Array atPosition,
      NodeCommand.ReplyCallback callback) {
    try {
      query(
          session,
          session.transactions().runningExec(),
          parse(new Arguments(queued.arguments())),
          atPosition,
          callback);
    } catch (CommandException e) {
      callback.complete(e.reply());
    }
  }

  /**
   * Queries the shards.
   *
   * @param atPosition a slot of the transaction's shard, and the usage that its entry has reported
   */
  private static void query(
      Session session,
      ClientRequest request,
      Selection selection,
      Reply.@Nullable Array atPosition,
      NodeCommand.ReplyCallback callback) {
    if (session.isClosed()) {
      callback.complete(Reply.NIL);
      return;
    }
    RouteTable routes = session.context().router().table();
    ShardAccess requests = session.shards();
    boolean useReplicas = requests.coversReplicas(routes);
    List<Shard> shards = useReplicas ? routes.held() : routes.led();
    if (useReplicas && shards.stream().anyMatch(requests::isCatchingUp)) {
      callback.complete(ErrorReplies.LOADING);
      return;
    }
    SubRequestGroup group =
        new SubRequestGroup(
            session,
            request,
            replies -> {
              if (ShardFanOut.haveSlotsMoved(session, routes)) {
                query(session, request, selection, null, callback);
              } else {
                List<Reply> usage = new ArrayList<>(replies);
                if (atPosition != null
                    && atPosition.elements().getFirst() instanceof Reply.Int slot
                    && slot.value() >= 0) {
                  Shard own = routes.view().shardOf((int) slot.value());
                  if (own != null && shards.contains(own)) {
                    usage.set(shards.indexOf(own), atPosition.elements().getLast());
                  }
                }
                callback.complete(reply(selection, shards, usage));
              }
            });
    Kind kind = useReplicas ? requests.replicaRead() : Kind.READ;
    for (Shard shard : shards) {
      group.add(shard, ShardRequest.NO_SLOT, kind, SlotUsage.QUERY, QUERY_ARGUMENTS);
    }
    group.begin();
  }

  private static Selection parse(Arguments arguments) {
    if (arguments.is(2, "ORDERBY")) {
      return parseOrder(arguments);
    }
    if (!arguments.is(2, "SLOTSRANGE") || arguments.count() != 5) {
      throw new CommandException(
          "ERR unknown subcommand or wrong number of arguments for '"
              + arguments.text(1)
              + "'. Try CLUSTER HELP.");
    }
    int first = slot(arguments, 3);
    int last = slot(arguments, 4);
    if (first > last) {
      throw new CommandException(
          "ERR Start slot number " + first + " is greater than end slot number " + last);
    }
    return new Selection(first, last, Comparator.comparingInt(SlotUsage::slot), HashSlot.COUNT);
  }

  private static Selection parseOrder(Arguments arguments) {
    boolean byKeys = arguments.is(3, "KEY-COUNT");
    if (!byKeys && !arguments.is(3, "MEMORY-BYTES")) {
      throw new CommandException("ERR Unrecognized sort metric for ORDERBY.");
    }
    long limit = HashSlot.COUNT;
    boolean ascending = false;
    int limits = 0;
    int directions = 0;
    for (int i = 4; i < arguments.count(); i++) {
      if (arguments.is(i, "LIMIT") && i + 1 < arguments.count()) {
        limit = arguments.integer(++i, 1, HashSlot.COUNT, BAD_LIMIT);
        limits++;
      } else if (arguments.is(i, "ASC") || arguments.is(i, "DESC")) {
        ascending = arguments.is(i, "ASC");
        directions++;
      } else {
        throw arguments.syntaxError();
      }
      if (limits > 1 || directions > 1) {
        throw new CommandException("ERR Multiple filters of the same type are disallowed.");
      }
    }
    Comparator<SlotUsage> order =
        Comparator.comparingLong(each -> byKeys ? each.keys() : each.bytes());
    return new Selection(0, HashSlot.COUNT - 1, ascending ? order : order.reversed(), limit);
  }

  private static Reply reply(Selection selection, List<Shard> shards, List<Reply> replies) {
    SortedMap<Integer, SlotUsage> slots = new TreeMap<>();
    for (int i = 0; i < shards.size(); i++) {
      if (!(replies.get(i) instanceof Reply.Bulk encoded)) {
        return replies.get(i);
      }
      Map<Integer, SlotUsage> used = new HashMap<>();
      SlotUsage.decode(encoded).forEach(each -> used.put(each.slot(), each));
      for (SlotRange range : shards.get(i).slots()) {
        int last = Math.min(range.last(), selection.last());
        for (int slot = Math.max(range.first(), selection.first()); slot <= last; slot++) {
          slots.put(slot, used.getOrDefault(slot, new SlotUsage(slot, 0, 0)));
        }
      }
    }
    return Reply.array(
        slots.values().stream()
            .sorted(selection.order())
            .limit(selection.limit())
            .map(SlotStatsCommand::describe)
            .toList());
  }

  private static Reply describe(SlotUsage usage) {
    return Reply.array(
        Reply.integer(usage.slot()),
        new Reply.Map(
            List.of(
                KEY_COUNT,
                Reply.integer(usage.keys()),
                MEMORY_BYTES,
                Reply.integer(usage.bytes()))));
  }
}
