package io.flotilla.cli.local;

import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.NodeStatus;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The URLs at which plain clients and Sentinel clients reach a cluster.
 *
 * @param plain the first running node's plain port; empty if there is none
 * @param sentinel all Sentinel ports and the master name; empty if there are none
 */
public record PlainUrls(String plain, String sentinel) {
  /** Returns the URLs of these nodes. */
  public static PlainUrls of(List<NodeStatus> nodes, String masterName) {
    List<NodeStatus> ordered =
        nodes.stream().sorted(Comparator.comparingInt(node -> node.getPlain().getPort())).toList();
    String plain =
        ordered.stream()
            .filter(node -> node.hasPlain() && node.getReachable())
            .map(node -> "redis://" + HostPort.of(node.getPlain()))
            .findFirst()
            .orElse("");
    String sentinels =
        ordered.stream()
            .filter(NodeStatus::hasSentinel)
            .map(node -> HostPort.of(node.getSentinel()).toString())
            .collect(Collectors.joining(","));
    return new PlainUrls(
        plain, sentinels.isEmpty() ? "" : "redis+sentinel://" + sentinels + "/" + masterName);
  }
}
