package io.flotilla.node.descriptors;

import com.sun.management.UnixOperatingSystemMXBean;
import io.flotilla.node.metrics.HttpEndpoint;
import java.lang.management.ManagementFactory;

/**
 * The division of a node's limit on open files.
 *
 * <pre>
 *   the process | storage, indexes | links to peers | admin, peer, Raft, HTTP ports | client ports
 * </pre>
 *
 * <p>The client ports get what the others leave.
 *
 * @param limit the operating system's limit
 * @param configuredClients the setting {@code client.max-connections}
 * @param eventLoops an upper bound on the event loops of all libraries
 * @param nodes the nodes of the cluster
 * @param replicas the replicas on this node
 */
public record DescriptorPlan(
    long limit, int configuredClients, int eventLoops, int nodes, int replicas) {
  /** Libraries, the journal, listeners, the archive, backups, imports and Redis replicas. */
  private static final int PROCESS_FILES = 256;

  /** The files of unflushed search segments, and of the flushes and merges in progress. */
  private static final int INDEX_FILES = 192;

  /** A selector, its wake-up and its timer. */
  private static final int FILES_PER_LOOP = 3;

  /** A lock, a segment, a progress record, and the snapshots that are written, sent or received. */
  private static final int FILES_PER_REPLICA = 8;

  /** Four links, an admin channel and the probes of its ports. */
  private static final int OUTBOUND_PER_NODE = 8;

  /** At one port. The peer port has the most: three links, and one that is being replaced. */
  private static final int INBOUND_PER_NODE = 4;

  /** The admin, peer and Raft ports. */
  private static final int NODE_PORTS = 3;

  /** Those, and the client ports' sockets that are not clients. The HTTP port has a fifth. */
  private static final int SHARES = NODE_PORTS + 1;

  private static final int MIN_SHARE = 64;
  private static final int MAX_SHARE = 4096;

  /** Shares grow only with the files beyond the configured clients and this many. */
  private static final int SMALL_NODE_FILES = 1024;

  /** The shares take less than a third of those files, so CONFIG SET can raise maxclients. */
  private static final int SURPLUS_PER_SHARE = 16;

  /** A node that admitted no client would be of no use, however low its limit is. */
  private static final int MIN_CLIENTS = 32;

  /** Returns the plan of this process, before it knows its cluster. */
  public static DescriptorPlan ofProcess(int configuredClients, int clientLoops) {
    // The JVM has raised the soft limit to the hard one, and reports no limit as -1.
    long limit =
        ((UnixOperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
            .getMaxFileDescriptorCount();
    // Per core, gRPC's channels have two loops. The admin port and virtual threads add one each.
    int loops = clientLoops + 4 * Runtime.getRuntime().availableProcessors();
    return new DescriptorPlan(
        limit < 0 ? Integer.MAX_VALUE : limit, configuredClients, loops, 1, 1);
  }

  /** Returns a plan that also covers a cluster of this size. */
  DescriptorPlan covering(int moreNodes, int moreReplicas) {
    return new DescriptorPlan(
        limit,
        configuredClients,
        eventLoops,
        Math.max(nodes, moreNodes),
        Math.max(replicas, moreReplicas));
  }

  /** The connections of the HTTP port. They do not depend on the size of the cluster. */
  public int httpSockets() {
    return httpSockets(share(limit));
  }

  private static int httpSockets(int share) {
    return Math.max(share, HttpEndpoint.MIN_CONNECTIONS);
  }

  /** The connections of each of the admin, peer and Raft ports. */
  int nodePortSockets() {
    return share(limit) + INBOUND_PER_NODE * nodes;
  }

  /** The sockets of all client ports, including handshakes, rejected clients and MIGRATE. */
  int clientSockets() {
    return Math.clamp((long) maxClients() + share(limit), 0, Integer.MAX_VALUE);
  }

  /** The highest possible value of maxclients. */
  public int maxClients() {
    return Math.clamp(limit - reservedFiles(share(limit)), MIN_CLIENTS, Integer.MAX_VALUE);
  }

  /** The limit that allows this many clients. */
  public long neededFiles(int clients) {
    // Each further file of the limit gives the shares 5/16 of one, so the search converges.
    long needed = clients + reservedFiles(MIN_SHARE);
    while (needed < clients + reservedFiles(share(needed))) {
      needed = clients + reservedFiles(share(needed));
    }
    return needed;
  }

  private int share(long files) {
    long surplus = files - configuredClients - SMALL_NODE_FILES;
    return Math.clamp(surplus / SURPLUS_PER_SHARE, MIN_SHARE, MAX_SHARE);
  }

  private long reservedFiles(int share) {
    return PROCESS_FILES
        + INDEX_FILES
        + (long) FILES_PER_LOOP * eventLoops
        + (long) FILES_PER_REPLICA * replicas
        + (long) (OUTBOUND_PER_NODE + NODE_PORTS * INBOUND_PER_NODE) * nodes
        + (long) SHARES * share
        + httpSockets(share);
  }
}
