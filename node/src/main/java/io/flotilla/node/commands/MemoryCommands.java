package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.ServerQuery;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * The MEMORY subcommands, which report JVM memory statistics. MEMORY USAGE runs on the shards
 * instead. There is no allocator to query, and nothing to purge that the garbage collector would
 * not reclaim anyway.
 */
final class MemoryCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          spec("MEMORY DOCTOR", "Outputs a memory problems report.")
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"),
          spec("MEMORY HELP", "Returns helpful text about the different subcommands.")
              .flags(LOADING, STALE),
          spec(
                  "MEMORY MALLOC-STATS",
                  "Returns the allocator statistics, which a JVM does not provide.")
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"),
          spec("MEMORY PURGE", "Does nothing: the garbage collector releases memory.")
              .tips("request_policy:all_shards", "response_policy:all_succeeded"),
          spec("MEMORY STATS", "Returns details about memory usage.")
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"));

  private final NodeInfo nodeInfo;
  private final long startupBytes;

  MemoryCommands(NodeInfo nodeInfo, long startupBytes) {
    this.startupBytes = startupBytes;
    this.nodeInfo = nodeInfo;
  }

  private static CommandSpec spec(String syntax, String summary) {
    return CommandSpec.node(syntax).since("4.0.0").summary(summary).complexity("O(1)");
  }

  void bind(Bindings bindings) {
    DatasetReport stats =
        (session, argv, adjust, later) ->
            InfoCommand.withFreshStats(
                    nodeInfo, (caller, arguments) -> stats(caller.context(), adjust))
                .begin(session, argv, later);
    bindings
        .inOrder(
            "memory|doctor",
            InfoCommand.withFreshStats(nodeInfo, (session, argv) -> doctor(session.context())))
        .forScripts("memory|doctor", (context, call) -> doctor(context))
        .immediate(
            "memory|malloc-stats",
            (ServerQuery)
                (context, argv) ->
                    CommandUtils.text("Stats not supported for the current allocator"))
        .immediate("memory|purge", (ServerQuery) (context, argv) -> Reply.OK)
        .inOrder("memory|stats", stats)
        .inEntry("memory|stats", stats)
        .forScripts(
            "memory|stats",
            (context, call) -> stats(context, DatasetReport.currentFor(context, call)));
  }

  private Reply doctor(SessionContext context) {
    return CommandUtils.text(
        MemoryDoctor.report(
            nodeInfo.memory(), HeapStats.now(), context.clientBytes(), ProcessUsage.SYSTEM_BYTES));
  }

  /**
   * Uses Redis's field names. Counts the keys of all local replicas, including followers, since all
   * use memory.
   */
  private Reply stats(SessionContext context, UnaryOperator<NodeInfo.Replica> adjust) {
    NodeInfo.Memory memory = nodeInfo.memory();
    HeapStats heap = HeapStats.now();
    long keys = nodeInfo.replicas().stream().map(adjust).mapToLong(NodeInfo.Replica::keys).sum();
    long dataset = memory.used();
    List<Reply> pairs = new ArrayList<>();
    add(pairs, "peak.allocated", memory.peak());
    add(pairs, "total.allocated", memory.used());
    add(pairs, "startup.allocated", startupBytes);
    add(pairs, "replication.backlog", 0);
    add(pairs, "clients.slaves", 0);
    add(pairs, "clients.normal", context.clientBytes());
    add(pairs, "aof.buffer", 0);
    add(pairs, "lua.caches", nodeInfo.scripts().scriptBytes());
    add(pairs, "functions.caches", nodeInfo.scripts().libraryBytes());
    add(pairs, "overhead.total", memory.needed() - dataset);
    add(pairs, "keys.count", keys);
    add(pairs, "keys.bytes-per-key", keys == 0 ? 0 : dataset / keys);
    add(pairs, "dataset.bytes", dataset);
    addRatio(pairs, "dataset.percentage", 100 * dataset, memory.needed());
    addRatio(pairs, "peak.percentage", 100 * memory.used(), memory.peak());
    add(pairs, "allocator.allocated", heap.used());
    add(pairs, "allocator.active", heap.committed());
    add(pairs, "allocator.resident", heap.committed());
    addRatio(pairs, "allocator-fragmentation.ratio", heap.committed(), heap.used());
    add(pairs, "allocator-fragmentation.bytes", heap.committed() - heap.used());
    addRatio(pairs, "allocator-rss.ratio", 1, 1);
    add(pairs, "allocator-rss.bytes", 0);
    addRatio(pairs, "rss-overhead.ratio", memory.resident(), heap.committed());
    add(pairs, "rss-overhead.bytes", memory.resident() - heap.committed());
    addRatio(pairs, "fragmentation", memory.resident(), memory.needed());
    add(pairs, "fragmentation.bytes", memory.resident() - memory.needed());
    add(pairs, "rss", memory.resident());
    add(pairs, "maxmemory", memory.max());
    return new Reply.Map(pairs);
  }

  private static void add(List<Reply> pairs, String name, long value) {
    pairs.add(Reply.bulk(name));
    pairs.add(Reply.integer(value));
  }

  private static void addRatio(List<Reply> pairs, String name, long part, long whole) {
    pairs.add(Reply.bulk(name));
    pairs.add(new Reply.Double((double) part / Math.max(1, whole)));
  }
}
