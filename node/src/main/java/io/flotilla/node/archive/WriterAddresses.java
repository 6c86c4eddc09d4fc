package io.flotilla.node.archive;

import io.flotilla.proto.metadata.ArchiveConfig;
import io.flotilla.proto.metadata.Node;
import java.util.List;
import java.util.Map;

/**
 * Recognizes a copy of a stopped cluster, which has all claims, by its addresses. Each node reports
 * its own, because a copy's metadata names those of the original at first.
 */
final class WriterAddresses {
  private WriterAddresses() {}

  /** Records this node's address, and drops those of removed nodes. */
  static ArchiveConfig withOwn(ArchiveConfig config, ArchiveContext context) {
    List<String> members =
        context.cluster().known().getNodesList().stream().map(Node::getId).toList();
    ArchiveConfig.Builder next = config.toBuilder().clearWriters();
    config.getWritersList().stream()
        .filter(each ->
            members.contains(each.getNodeId()) && !each.getNodeId().equals(context.nodeId()))
        .forEachOrdered(next::addWriters);
    next.addWritersBuilder().setNodeId(context.nodeId()).setAddressHash(context.addressHash());
    return next.build();
  }

  /**
   * Whether some running nodes have made a claim, and all of those have moved since.
   *
   * @param running address hashes by node ID; 0 from release 0.2.0, which may be anywhere
   */
  static boolean haveAllChanged(ArchiveConfig config, Map<String, Integer> running) {
    List<ArchiveConfig.Writer> writers =
        config.getWritersList().stream()
            .filter(each -> running.containsKey(each.getNodeId()))
            .toList();
    return !writers.isEmpty()
        && !running.containsValue(0)
        && writers.stream()
            .noneMatch(each -> running.getOrDefault(each.getNodeId(), 0) == each.getAddressHash());
  }
}
