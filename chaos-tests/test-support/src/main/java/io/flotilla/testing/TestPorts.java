package io.flotilla.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/**
 * The TCP port allocator of tests, chaos runs and benchmarks.
 *
 * <p>A server binds its port some time after the allocation, and again after each restart. Two
 * rules keep the port free in between:
 *
 * <ul>
 *   <li>The range lies below the ephemeral ports, so no outgoing connection takes it.
 *   <li>The allocator binds the <em>UDP</em> port of the same number until this JVM exits. That is
 *       a machine-wide lock against other allocators, which the kernel releases even after SIGKILL,
 *       and it does not conflict with TCP.
 * </ul>
 */
public final class TestPorts {
  /** The distance from a node's client port to its plain port. */
  public static final int PLAIN_OFFSET = 500;

  /** The distance from a node's client port to its Sentinel port. */
  public static final int SENTINEL_OFFSET = 600;

  private static final int LOWEST = 10_000;

  /** Exclusive. The build's AOT training run uses the ports from here to 32,000. */
  private static final int HIGHEST = 30_000;

  /** The client, Raft, peer, admin and HTTP ports of {@code flotilla up}, from the first port. */
  private static final int[] CLUSTER_OFFSETS = {0, 100, 200, 300, 400};

  /** Referenced so that the garbage collector does not close them. */
  private static final List<DatagramSocket> locks = new ArrayList<>();

  /** Independent of the test seed, so that concurrent JVMs start far apart. */
  private static int next = ThreadLocalRandom.current().nextInt(LOWEST, HIGHEST);

  private TestPorts() {}

  /** Reserves one port. */
  public static int one() {
    return ranges(1, 0);
  }

  /** Reserves all ports of a cluster of this size and returns the value for {@code up --port}. */
  public static int cluster(int nodes) {
    return ranges(nodes, CLUSTER_OFFSETS);
  }

  /** Like {@link #cluster}, with the plain and Sentinel ports of {@code up --plain}. */
  public static int plainCluster(int nodes) {
    IntStream more = IntStream.of(PLAIN_OFFSET, SENTINEL_OFFSET);
    return ranges(nodes, IntStream.concat(IntStream.of(CLUSTER_OFFSETS), more).toArray());
  }

  /** Reserves {@code length} consecutive ports at each offset from the returned port. */
  public static synchronized int ranges(int length, int... offsets) {
    for (int attempt = LOWEST; attempt < HIGHEST; attempt++) {
      int first = next;
      next = first + 1 < HIGHEST ? first + 1 : LOWEST;
      int[] ports =
          IntStream.of(offsets)
              .flatMap(offset -> IntStream.range(first + offset, first + offset + length))
              .toArray();
      if (IntStream.of(ports).allMatch(port -> port < HIGHEST) && reserve(ports)) {
        return first;
      }
    }
    throw new IllegalStateException("no free ports between " + LOWEST + " and " + HIGHEST);
  }

  /** Reserves all of these ports, or none if one is reserved or in use. */
  static synchronized boolean reserve(int... ports) {
    List<DatagramSocket> taken = new ArrayList<>();
    try {
      for (int port : ports) {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
        taken.add(new DatagramSocket(address));
        try (ServerSocket probe = new ServerSocket()) {
          probe.bind(address);
        }
      }
      locks.addAll(taken);
      taken.clear();
      return true;
    } catch (BindException inUse) {
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException("cannot open a socket on the loopback interface", e);
    } finally {
      taken.forEach(DatagramSocket::close);
    }
  }
}
