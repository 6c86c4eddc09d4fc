package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.STALE;

import io.flotilla.node.session.CommandBook.Bindings;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * MEMORY, but for MEMORY USAGE, which is the shards': what the JVM knows of its own memory. There
 * is no allocator to ask, and nothing to purge that its collector would not take by itself.
 */
final class MemoryCommands {
  static final List<Row> ROWS =
      List.of(
          row("MEMORY DOCTOR", "Outputs a memory problems report.")
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"),
          row("MEMORY HELP", "Returns helpful text about the different subcommands.")
              .flags(LOADING, STALE),
          row("MEMORY MALLOC-STATS", "Returns the allocator statistics: a JVM has none.")
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"),
          row("MEMORY PURGE", "Asks the allocator to release memory: the collector does.")
              .tips("request_policy:all_shards", "response_policy:all_succeeded"),
          row("MEMORY STATS", "Returns details about memory usage.")
              .tips(
                  "nondeterministic_output",
                  "request_policy:all_shards",
                  "response_policy:special"));

  private final NodeFacts facts;
  private final long startupBytes;

  MemoryCommands(NodeFacts facts, long startupBytes) {
    this.startupBytes = startupBytes;
    this.facts = facts;
  }

  private static Row row(String reference, String summary) {
    return Row.node(reference).since("4.0.0").summary(summary).complexity("O(1)");
  }

  void bind(Bindings bindings) {
    bindings
        .inTurn("memory|doctor", Words.prompt(this::doctor))
        .atOnce(
            "memory|malloc-stats",
            Words.prompt(
                (session, argv) -> Words.text("Stats not supported for the current allocator")))
        .atOnce("memory|purge", Words.prompt((session, argv) -> Reply.OK))
        .inTurn("memory|stats", InfoCommand.ofNow(facts, this::stats));
  }

  private Reply doctor(Session session, byte[][] argv) {
    return Words.text(
        MemoryDoctor.report(
            facts.memory(), Heap.now(), session.front().clientBytes(), ProcessUsage.SYSTEM_BYTES));
  }

  /** Redis's names. Keys are those of all replicas here, led or not, since all take memory. */
  private Reply stats(Session session, byte[][] argv) {
    NodeFacts.Memory memory = facts.memory();
    Heap heap = Heap.now();
    long keys = facts.replicas().stream().mapToLong(NodeFacts.Replica::keys).sum();
    long dataset = memory.used();
    List<Reply> pairs = new ArrayList<>();
    add(pairs, "peak.allocated", memory.peak());
    add(pairs, "total.allocated", memory.used());
    add(pairs, "startup.allocated", startupBytes);
    add(pairs, "replication.backlog", 0);
    add(pairs, "clients.slaves", 0);
    add(pairs, "clients.normal", session.front().clientBytes());
    add(pairs, "aof.buffer", 0);
    add(pairs, "lua.caches", facts.scripts().scriptBytes());
    add(pairs, "functions.caches", facts.scripts().libraryBytes());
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
