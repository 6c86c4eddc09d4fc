package io.flotilla.node.commands;

import io.flotilla.node.commands.NodeInfo.Replica;
import io.flotilla.statemachine.apply.DatabaseSize;
import io.flotilla.statemachine.apply.ScriptCounts;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.KeySizes;
import io.flotilla.statemachine.keyspace.KeyspaceStats.Expirations;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What INFO reports about the stored keys: those of one node's shards or, for plain clients, those
 * of the whole cluster.
 *
 * @param usedBytes the size of the keys on the fullest node covered, since maxmemory is per node
 * @param scripts the counts of the replica that caches the most scripts
 * @param databases the sizes of the databases, once per shard that stores a part
 * @param expirations null if a node of an earlier release leads a shard
 */
record DatasetStats(
    long usedBytes,
    ScriptCounts scripts,
    long changesSinceSnapshot,
    long expiredKeys,
    long evictedKeys,
    long keyspaceHits,
    long keyspaceMisses,
    List<DatabaseSize> databases,
    @Nullable Expirations expirations,
    PersistenceInfo jobs) {
  /** Orders the replicas of one shard by how current their counts are. */
  private static final Comparator<Replica> RECENCY =
      Comparator.comparingLong(Replica::term)
          .thenComparing(Replica::leading)
          .thenComparingLong(Replica::appliedIndex);

  /** A replica, with the replicas and totals of its node. */
  private record Reported(
      Replica replica, List<Replica> onNode, long nodeBytes, ScriptCounts scripts) {
    /** Uses the leaders' sizes, because followers may not have applied an acknowledged write. */
    long currentNodeBytes(Map<ShardId, Reported> current) {
      List<Replica> leaders =
          onNode.stream()
              .map(each -> Objects.requireNonNull(current.get(each.shard())).replica())
              .toList();
      return Objects.requireNonNullElse(
          total(leaders, Replica::usedBytes, 0L, Long::sum), nodeBytes);
    }
  }

  /**
   * Covers the shards that this node leads or, if it leads none, all of its replicas. Hits and
   * misses cover all replicas, because followers serve reads too.
   */
  static DatasetStats ofNode(NodeInfo node, UnaryOperator<Replica> adjust) {
    List<Replica> all = node.replicas().stream().map(adjust).toList();
    return ofNode(node, covered(all), all);
  }

  /** Selects the replicas whose keys a node reports at the cluster port. */
  static List<Replica> covered(List<Replica> all) {
    List<Replica> led = all.stream().filter(Replica::leading).toList();
    return led.isEmpty() ? all : led;
  }

  static DatasetStats ofNode(NodeInfo node, List<Replica> covered, List<Replica> all) {
    return of(node.memory().used(), node.scripts(), covered, all, PersistenceInfo.of(node));
  }

  /** Covers each shard once, by its most current replica in the nodes' {@link #answer}s. */
  static DatasetStats ofCluster(List<List<byte[]>> answers, UnaryOperator<Replica> adjust) {
    Map<ShardId, Reported> byShard = new HashMap<>();
    List<PersistenceInfo> jobs = new ArrayList<>();
    List<Replica> all = new ArrayList<>();
    for (List<byte[]> answer : answers) {
      ByteSource node = new ByteSource(answer.getFirst());
      long nodeBytes = node.signed();
      ScriptCounts scripts =
          new ScriptCounts(node.u32(), node.signed(), node.u32(), node.u32(), node.signed());
      if (node.remaining() > 0) {
        jobs.add(PersistenceInfo.read(node));
      }
      List<Replica> onNode =
          answer.stream().skip(1).map(each -> decode(new ByteSource(each))).toList();
      all.addAll(onNode);
      for (Replica replica : onNode) {
        byShard.merge(
            replica.shard(),
            new Reported(replica, onNode, nodeBytes, scripts),
            BinaryOperator.maxBy(Comparator.comparing(Reported::replica, RECENCY)));
      }
    }
    List<Replica> current = byShard.values().stream().map(Reported::replica).map(adjust).toList();
    // Followers serve reads too, but only the current replica ran the transaction that adjusts the
    // counts.
    byShard.values().forEach(each -> all.remove(each.replica()));
    all.addAll(current);
    return of(
        byShard.values().stream().mapToLong(each -> each.currentNodeBytes(byShard)).max().orElse(0),
        byShard.values().stream()
            .map(Reported::scripts)
            .max(Comparator.comparingInt(ScriptCounts::scripts))
            .orElse(ScriptCounts.NONE),
        current,
        all,
        jobs.stream().reduce(PersistenceInfo::and).orElseThrow());
  }

  private static DatasetStats of(
      long usedBytes,
      ScriptCounts scripts,
      List<Replica> writers,
      List<Replica> readers,
      PersistenceInfo jobs) {
    return new DatasetStats(
        usedBytes,
        scripts,
        writers.stream().mapToLong(each -> each.stats().changesSinceSnapshot()).sum(),
        writers.stream().mapToLong(each -> each.stats().expiredKeys()).sum(),
        writers.stream().mapToLong(each -> each.stats().evictedKeys()).sum(),
        readers.stream().mapToLong(each -> each.stats().keyspaceHits()).sum(),
        readers.stream().mapToLong(each -> each.stats().keyspaceMisses()).sum(),
        writers.stream().flatMap(each -> each.stats().databases().stream()).toList(),
        total(writers, each -> each.stats().expirations(), Expirations.NONE, Expirations::plus),
        jobs);
  }

  /** Returns null if a part lacks the value, because a partial sum would be wrong. */
  private static <P, T> @Nullable T total(
      List<P> parts, Function<P, @Nullable T> valueOf, T zero, BinaryOperator<T> plus) {
    T sum = zero;
    for (P part : parts) {
      T value = valueOf.apply(part);
      if (value == null) {
        return null;
      }
      sum = plus.apply(sum, value);
    }
    return sum;
  }

  // ------------------------------------------------------------------ between nodes

  /** Returns a node's answer to the query: its used memory and scripts, then its replicas. */
  static List<byte[]> answer(NodeInfo node, List<Replica> replicas) {
    ScriptCounts scripts = node.scripts();
    ByteSink totals =
        new ByteSink(64)
            .signed(node.memory().used())
            .u32(scripts.scripts())
            .signed(scripts.scriptBytes())
            .u32(scripts.libraries())
            .u32(scripts.functions())
            .signed(scripts.libraryBytes());
    PersistenceInfo.of(node).write(totals);
    return Stream.concat(
            Stream.of(totals.toByteArray()), replicas.stream().map(DatasetStats::encode))
        .toList();
  }

  private static byte[] encode(Replica replica) {
    ByteSink sink =
        new ByteSink(128)
            .block(Ascii.bytes(replica.shard().hex()))
            .u32(replica.number())
            .u8(replica.leading() ? 1 : 0)
            .signed(replica.term())
            .signed(replica.committedIndex())
            .signed(replica.appliedIndex())
            .signed(replica.stats().changesSinceSnapshot())
            .signed(replica.stats().expiredKeys())
            .signed(replica.stats().evictedKeys())
            .signed(replica.stats().keyspaceHits())
            .signed(replica.stats().keyspaceMisses())
            .signed(replica.stats().clockMillis())
            .varint(replica.stats().databases().size());
    for (DatabaseSize each : replica.stats().databases()) {
      sink.u8(each.database())
          .signed(each.keys())
          .signed(each.keysWithTtl())
          .signed(each.meanExpiresAtMillis());
    }
    // Nodes of feature level 3 neither send nor read the rest.
    replica.stats().databases().forEach(each -> Objects.requireNonNull(each.sizes()).write(sink));
    Expirations expirations = Objects.requireNonNull(replica.stats().expirations());
    sink.signed(expirations.fields())
        .signed(expirations.sweptKeys())
        .signed(expirations.sweptFields())
        .signed(Objects.requireNonNull(replica.usedBytes()));
    return sink.toByteArray();
  }

  /** Ignores trailing bytes, so that later versions can add fields. */
  private static Replica decode(ByteSource in) {
    return new Replica(
        new ShardId(Ascii.text(in.block())),
        in.u32(),
        in.u8() != 0,
        in.signed(),
        in.signed(),
        in.signed(),
        new ShardStats(
            in.signed(),
            in.signed(),
            in.signed(),
            in.signed(),
            in.signed(),
            in.signed(),
            decodeDatabases(in),
            in.remaining() > 0 ? new Expirations(in.signed(), in.signed(), in.signed()) : null),
        in.remaining() > 0 ? in.signed() : null);
  }

  private static List<DatabaseSize> decodeDatabases(ByteSource in) {
    List<DatabaseSize> databases = new ArrayList<>();
    for (int left = in.count(1); left > 0; left--) {
      databases.add(new DatabaseSize(in.u8(), in.signed(), in.signed(), in.signed(), null));
    }
    if (in.remaining() > 0) {
      databases.replaceAll(each ->
          new DatabaseSize(
              each.database(),
              each.keys(),
              each.keysWithTtl(),
              each.meanExpiresAtMillis(),
              KeySizes.read(in)));
    }
    return databases;
  }
}
