package io.flotilla.node.backup;

/**
 * What a node provides to Redis's persistence commands.
 *
 * @param save writes the node's RDB file
 * @param rewrite compacts the logs of the node's replicas
 * @param startedWithDump whether the RDB file existed when the node started
 */
public record Persistence(
    RdbExport export, BackgroundJob save, BackgroundJob rewrite, boolean startedWithDump) {}
