package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.commands.keys.ScanCommand;
import io.flotilla.statemachine.commands.keys.ScanCursor;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Valkey's CLUSTERSCAN: a SCAN over the whole cluster, in slot order. A call scans adjacent slots
 * of one shard, and is redirected like a command on a key in the cursor's slot.
 */
public final class ClusterScanCommand extends ShardQueryRunner implements EntryCommand {
  public static final CommandSpec SPEC =
      CommandSpec.node("CLUSTERSCAN cursor [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot]")
          .since("9.1.0")
          .level(FeatureLevel.REDIS_8)
          .summary("Returns a page of the cluster's keys and the cursor for the next page.")
          .complexity("O(1) per call, O(N) for a full iteration over N keys")
          .flags(CommandFlag.READONLY)
          .categories(AclCategory.KEYSPACE)
          .keys(KeySpec.at(1, KeySpec.KeyFlag.NOT_KEY))
          .tips("nondeterministic_output", "request_policy:special", "response_policy:special");

  /** Matches a glob pattern that has a hash tag before any wildcard. */
  private static final Pattern TAGGED = Pattern.compile("[^*?\\[\\\\{]*+\\{[^*?\\[\\\\}]++\\}");

  private static final int NONE = -1;

  /**
   * The parsed options.
   *
   * @param slot the SLOT option, or {@link #NONE}
   * @param patternSlot the slot of all keys that can match, or {@link #NONE}
   * @param ofScan the options to pass to SCAN
   */
  private record Options(int slot, int patternSlot, List<byte[]> ofScan) {
    int first() {
      return Math.max(0, Math.max(slot, patternSlot));
    }

    /** Less than {@link #first} if the pattern cannot match a key in the slot. */
    int last() {
      return Math.min(
          slot == NONE ? HashSlot.COUNT - 1 : slot,
          patternSlot == NONE ? HashSlot.COUNT - 1 : patternSlot);
    }

    /** Returns the cursor, moved forward to the slots to scan, or to the end if it is past them. */
    ScanCursor limit(ScanCursor cursor) {
      ScanCursor from = cursor.slot() < first() ? ScanCursor.of(first()) : cursor;
      return from.slot() > last() ? ScanCursor.END : from;
    }
  }

  /** A parsed call. It {@code reads} unless its reply only moves the cursor. */
  private record Call(Options options, ScanCursor cursor, boolean reads) {
    static Call of(byte[][] argv) {
      Arguments arguments = new Arguments(argv);
      Options options = parse(arguments);
      if (arguments.is(1, "0")) {
        return new Call(options, ScanCursor.of(0), false);
      }
      ScanCursor cursor = ClusterScanCursor.parse(arguments.at(1));
      if (options.slot() != NONE && options.slot() != cursor.slot()) {
        throw new CommandException("ERR Cursor slot mismatch with SLOT argument");
      }
      return new Call(options, cursor, options.limit(cursor).equals(cursor));
    }

    /** Returns null if the call is invalid or does not read. */
    static @Nullable Call ifReading(byte[][] argv) {
      try {
        Call call = of(argv);
        return call.reads ? call : null;
      } catch (CommandException reportedByExec) {
        return null;
      }
    }

    Reply emptyPage() {
      return page(options.limit(cursor), Reply.EMPTY_ARRAY);
    }

    /** The arguments of SCAN, after these words. */
    byte[][] argv(String... words) {
      List<byte[]> argv = new ArrayList<>();
      List.of(words).forEach(word -> argv.add(Ascii.bytes(word)));
      argv.add(Ascii.bytes(Long.toString(cursor.number())));
      argv.addAll(options.ofScan());
      return argv.toArray(byte[][]::new);
    }
  }

  /** Whether a queued command is a CLUSTERSCAN that needs the log entry of its cursor's shard. */
  static boolean readsShard(ClientRequest queued) {
    return queued.entry().runner() instanceof ClusterScanCommand
        && Call.ifReading(queued.arguments()) != null;
  }

  @Override
  void query(Session session, ClientRequest request, Arguments arguments) {
    Call call = Call.of(arguments.all());
    if (call.reads()) {
      scan(session, request, call);
    } else {
      request.complete(call.emptyPage());
    }
  }

  @Override
  public byte @Nullable [][] argv(Session session, byte[][] argv) {
    Call call = Call.ifReading(argv);
    return call == null ? null : call.argv("SCANSLOTS", Integer.toString(call.options().last()));
  }

  @Override
  public void finish(
      Session session, ClientRequest queued, Reply fromShard, NodeCommand.ReplyCallback callback) {
    callback.complete(
        fromShard instanceof Reply.Array pair
                && pair.elements().getFirst() instanceof Reply.Int last
            ? translate(
                pair.elements().getLast(),
                (int) last.value(),
                Call.of(queued.arguments()).options())
            : fromShard);
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, NodeCommand.ReplyCallback callback) {
    try {
      Call call = Call.of(queued.arguments());
      if (call.reads()) {
        super.runInExec(session, queued, callback); // below feature level 4
      } else {
        callback.complete(call.emptyPage());
      }
    } catch (CommandException e) {
      callback.complete(e.reply());
    }
  }

  private static Options parse(Arguments arguments) {
    int slot = NONE;
    int patternSlot = NONE;
    List<byte[]> ofScan = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i += 2) {
      if (i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      }
      if (arguments.is(i, "SLOT")) {
        if (slot != NONE) {
          throw new CommandException("ERR SLOT option can only be specified once");
        }
        slot = slot(arguments, i + 1);
        continue;
      }
      if (arguments.is(i, "MATCH")) {
        boolean tagged = TAGGED.matcher(arguments.text(i + 1)).lookingAt();
        patternSlot = tagged ? HashSlot.of(arguments.at(i + 1)) : NONE;
      } else if (arguments.is(i, "COUNT")
          ? arguments.integer(i + 1) < 1
          : !arguments.is(i, "TYPE")) {
        throw arguments.syntaxError();
      }
      ofScan.add(arguments.at(i));
      ofScan.add(arguments.at(i + 1));
    }
    return new Options(slot, patternSlot, ofScan);
  }

  private void scan(Session session, ClientRequest request, Call call) {
    ScanCursor cursor = call.cursor();
    Options options = call.options();
    RouteTable routes = session.context().router().table();
    ShardAccess requests = session.shards();
    Route route = routes.route(cursor.slot(), session.client().isReadOnly());
    if (route instanceof Route.Local here
        && !here.leader()
        && requests.isCatchingUp(here.shard())) {
      route = routes.route(cursor.slot(), false);
    }
    if (!(route instanceof Route.Local local)) {
      request.complete(ErrorReplies.of(route));
      return;
    }
    int last =
        Math.min(options.last(), ScanStep.lastAdjacent(local.shard(), routes, cursor.slot()));
    SubRequest scan =
        new SubRequest(
            session,
            local.shard(),
            ShardRequest.NO_SLOT,
            local.leader() ? Kind.READ : requests.replicaRead(),
            ScanCommand.within(cursor.slot(), last),
            call.argv("SCAN"),
            request,
            reply -> {
              if (ShardFanOut.haveSlotsMoved(session, routes)) {
                run(session, request);
              } else if (Request.SLOTS_MOVED.equals(reply)) {
                ShardFanOut.repeat(
                    session,
                    request,
                    ShardFanOut.MOVE_NANOS,
                    () -> run(session, request),
                    request::complete);
              } else {
                request.complete(translate(reply, last, options));
              }
            });
    scan.scanSlots = new ClusterView.SlotRange(cursor.slot(), last);
    requests.submit(scan);
  }

  /** Converts the reply of a SCAN that ends with this slot. */
  private static Reply translate(Reply reply, int last, Options options) {
    if (!(reply instanceof Reply.Array array
        && array.elements().getFirst() instanceof Reply.Bulk number)) {
      return reply;
    }
    Arguments cursor = new Arguments(new byte[][] {number.bytes()});
    ScanCursor next = cursor.is(0, "0") ? ScanCursor.of(last + 1) : ScanCursor.at(cursor, 0);
    return page(options.limit(next), array.elements().get(1));
  }

  private static Reply page(ScanCursor next, Reply keys) {
    return Reply.array(Reply.bulk(ClusterScanCursor.format(next)), keys);
  }
}
