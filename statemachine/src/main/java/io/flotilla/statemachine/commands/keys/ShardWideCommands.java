package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.AclCategory.DANGEROUS;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandFlag.READONLY;
import static io.flotilla.statemachine.command.CommandFlag.STALE;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * DBSIZE, FLUSHALL, SWAPDB and the CLUSTER slot queries: commands on all keys of a shard, database
 * or slot, of any type. The node queries each shard that it leads and merges the replies.
 */
final class ShardWideCommands {
  private static final Reply.Error INVALID_SLOT = new Reply.Error("ERR Invalid slot");
  private static final Reply.Error INVALID_SLOT_OR_NUMBER =
      new Reply.Error("ERR Invalid slot or number of keys");

  /** The work of queuing a key that clients are blocked on, and of looking it up afterward. */
  private static final int READY_KEY_STEPS = 64;

  /** Redis's group {@code server}. */
  static List<CommandSpec> serverSpecs() {
    return List.of(
        read("DBSIZE", (context, arguments) -> Reply.integer(context.keyspace().size()))
            .covers(Coverage.DATABASE, ReplyMerge.SUM)
            .summary("Returns the number of keys.")
            .complexity("O(1)")
            .flags(FAST)
            .tips("request_policy:all_shards", "response_policy:agg_sum"),
        flush("FLUSHALL [ASYNC | SYNC]", "Removes all keys.", ShardWideCommands::flushall)
            .covers(Coverage.ALL_DATABASES, ReplyMerge.ALL_SUCCEEDED),
        flush(
                "FLUSHDB [ASYNC | SYNC]",
                "Removes all keys of the selected database.",
                ShardWideCommands::flushdb)
            .covers(Coverage.DATABASE, ReplyMerge.ALL_SUCCEEDED),
        write("SWAPDB index1 index2", ShardWideCommands::swapdb)
            .covers(Coverage.NAMED_DATABASES, ReplyMerge.NONE)
            .summary("Exchanges the keys of two databases. Only at the plain port.")
            .since("4.0.0")
            .complexity("O(N) for the N keys of both databases that clients are blocked on")
            .level(FeatureLevel.PLAIN_CLIENTS)
            .flags(FAST)
            .categories(DANGEROUS));
  }

  private static CommandSpec flush(String syntax, String summary, WriteFunction function) {
    return write(syntax, function)
        .summary(summary)
        .complexity("O(S) for S slots with keys")
        .categories(DANGEROUS)
        .tips("request_policy:all_shards", "response_policy:all_succeeded");
  }

  /**
   * Redis's group {@code cluster}: the container and the subcommands that need keys. The node
   * handles the rest.
   */
  static List<CommandSpec> clusterSpecs() {
    return List.of(
        CommandSpec.container("CLUSTER")
            .summary("A container for Redis Cluster commands.")
            .since("3.0.0")
            .complexity("Depends on subcommand."),
        read("CLUSTER COUNTKEYSINSLOT slot", ShardWideCommands::countKeysInSlot)
            .covers(Coverage.NAMED_SLOT, ReplyMerge.SUM)
            .summary("Returns the number of keys in a hash slot.")
            .since("3.0.0")
            .complexity("O(1)")
            .withoutFlags(READONLY)
            .flags(STALE),
        read("CLUSTER GETKEYSINSLOT slot count", ShardWideCommands::keysInSlot)
            .covers(Coverage.NAMED_SLOT, ReplyMerge.CONCATENATION)
            .summary("Returns the key names in a hash slot.")
            .since("3.0.0")
            .complexity("O(N) where N is the number of requested keys")
            .withoutFlags(READONLY)
            .flags(STALE)
            .tips("nondeterministic_output"));
  }

  private ShardWideCommands() {}

  private static Reply flushall(WriteContext context, Arguments arguments) {
    return flush(context, arguments, context.databases().all());
  }

  private static Reply flushdb(WriteContext context, Arguments arguments) {
    return flush(context, arguments, List.of(context.keyspace()));
  }

  private static Reply flush(WriteContext context, Arguments arguments, List<Keyspace> keyspaces) {
    if (arguments.count() > 2
        || (arguments.count() == 2 && !arguments.is(1, "ASYNC") && !arguments.is(1, "SYNC"))) {
      throw arguments.syntaxError();
    }
    for (Keyspace keyspace : keyspaces) {
      long slots =
          Math.min(keyspace.size(), HashSlot.COUNT); // upper bound; slots are dropped whole
      context.meter().worked(slots * Meter.ELEMENT_STEPS);
      keyspace.clear(slot -> true);
    }
    return Reply.OK;
  }

  private static Reply swapdb(WriteContext context, Arguments arguments) {
    if (!context.scope().isPlain()) {
      throw new CommandException(
          "ERR SWAPDB is not supported on Flotilla: a cluster has one database");
    }
    requireInt(arguments.at(1), "ERR invalid first DB index");
    requireInt(arguments.at(2), "ERR invalid second DB index");
    int one = DatabaseArguments.require(arguments, 1);
    int other = DatabaseArguments.require(arguments, 2);
    context.meter().worked(context.databases().swap(one, other) * READY_KEY_STEPS);
    return Reply.OK;
  }

  private static void requireInt(byte[] argument, String error) {
    long number = Integers.isStrict(argument) ? Integers.parseStrict(argument) : Long.MAX_VALUE;
    if (number != (int) number) {
      throw new CommandException(error);
    }
  }

  private static Reply countKeysInSlot(ReadContext context, Arguments arguments) {
    long slot = arguments.integer(2);
    if (slot < 0 || slot >= HashSlot.COUNT) {
      throw new CommandException(INVALID_SLOT);
    }
    return Reply.integer(context.keyspace().sizeOfSlot((int) slot));
  }

  private static Reply keysInSlot(ReadContext context, Arguments arguments) {
    long slot = arguments.integer(2);
    long max = arguments.integer(3);
    if (slot < 0 || slot >= HashSlot.COUNT || max < 0) {
      throw new CommandException(INVALID_SLOT_OR_NUMBER);
    }
    Keyspace keyspace = context.keyspace();
    ReplyElements keys = new ReplyElements(context.meter());
    long skippedBefore = keyspace.expiredSkipped();
    if (max > 0) {
      keyspace.visitSlot(
          (int) slot,
          0,
          (key, type, expiresAtMillis) -> {
            keys.add(key);
            return keys.count() < max;
          });
    }
    context.meter().worked(2 * (keyspace.expiredSkipped() - skippedBefore));
    return Reply.array(keys.list());
  }
}
