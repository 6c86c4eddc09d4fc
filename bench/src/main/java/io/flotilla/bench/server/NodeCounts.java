package io.flotilla.bench.server;

import io.flotilla.node.peer.FramePurpose;
import io.flotilla.testing.launch.Listener;
import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** The work that a node has done, from its metrics and Linux's /proc. */
public record NodeCounts(Map<Count, Double> values) {
  private static final int TIMEOUT_MILLIS = 30_000;

  /** A monotonic counter. */
  public enum Count {
    /** Log entries proposed for clients. */
    ENTRIES,
    READ_INDEX_ROUNDS,
    /** Entries of the metadata group that the node has applied. */
    METADATA_ENTRIES,
    /** Frames sent to other nodes: the sum of the following counts by purpose. */
    FRAMES,
    RPC_FRAMES,
    READ_INDEX_FRAMES,
    PUBSUB_FRAMES,
    FORWARDING_FRAMES,
    PING_FRAMES,
    REPORT_FRAMES,
    /** Socket writes to other nodes, each with one or more frames. */
    LINK_WRITES,
    /** Fsyncs of the journal and the Raft logs. */
    FSYNCS,
    /** Calls of read, write and their variants. Linux does not count send, recv or other calls. */
    IO_SYSCALLS,
    /** CPU time without that of the JIT compiler. */
    CPU_MICROS;

    public static Count of(FramePurpose purpose) {
      return valueOf(purpose.name() + "_FRAMES");
    }
  }

  /** Reads the counts since the start of the node with this process. */
  public static NodeCounts read(FlotillaTarget cluster, int node, ProcessHandle process) {
    try {
      String metrics = metrics(cluster.ports(Listener.HTTP).get(node));
      String io = ProcessStats.read(process, "io");
      Map<Count, Double> counts =
          new EnumMap<>(
              Map.of(
                  Count.ENTRIES,
                  field(metrics, "flotilla_batches_total"),
                  Count.READ_INDEX_ROUNDS,
                  field(metrics, "flotilla_read_rounds_total"),
                  Count.METADATA_ENTRIES,
                  field(metrics, "flotilla_metadata_applied_index"),
                  Count.LINK_WRITES,
                  field(metrics, "flotilla_link_writes_total"),
                  Count.FSYNCS,
                  field(metrics, "flotilla_stage_duration_seconds_count{stage=\"fsync\"}"),
                  Count.IO_SYSCALLS,
                  field(io, "syscr") + field(io, "syscw"),
                  Count.CPU_MICROS,
                  ProcessStats.cpuSecondsWithoutCompiler(process) * 1e6));
      for (FramePurpose purpose : FramePurpose.values()) {
        double frames =
            field(metrics, "flotilla_link_frames_sent_total{purpose=\"" + purpose.label() + "\"}");
        counts.put(Count.of(purpose), frames);
        counts.merge(Count.FRAMES, frames, Double::sum);
      }
      return new NodeCounts(counts);
    } catch (IOException e) {
      throw new BenchException("cannot read the counters of n" + (node + 1) + ": " + e, e);
    }
  }

  /** The log entries that the nodes with these processes have proposed for clients. */
  public static double entries(FlotillaTarget cluster, List<ProcessHandle> processes) {
    return IntStream.range(0, processes.size())
        .mapToDouble(node -> read(cluster, node, processes.get(node)).get(Count.ENTRIES))
        .sum();
  }

  private static String metrics(int port) throws IOException {
    URLConnection connection =
        URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openConnection(Proxy.NO_PROXY);
    connection.setReadTimeout(TIMEOUT_MILLIS);
    try (InputStream in = connection.getInputStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  private static double field(String text, String name) {
    Matcher line = Pattern.compile("(?m)^" + Pattern.quote(name) + "[: ]+(\\S+)").matcher(text);
    if (!line.find()) {
      throw new BenchException("the node does not report " + name);
    }
    return Double.parseDouble(line.group(1));
  }

  public double get(Count count) {
    return values.getOrDefault(count, 0.0);
  }

  /** Returns the work done since an earlier reading. */
  public NodeCounts since(NodeCounts earlier) {
    Map<Count, Double> increases = new EnumMap<>(Count.class);
    values.forEach((count, value) -> increases.put(count, value - earlier.get(count)));
    return new NodeCounts(increases);
  }
}
