package io.flotilla.node.psync;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.ClusterBackup;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.proto.metadata.MetadataState;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What the replication streams of one node share.
 *
 * @param metadata the metadata as applied on this node
 * @param backups prepares a backup with this metadata and output
 * @param executor runs tasks on virtual threads
 * @param directory takes the temporary files
 * @param diskHasRoom whether those may grow
 */
public record StreamEnvironment(
    String selfId,
    Supplier<MetadataState> metadata,
    ChangeRpc nodes,
    BiFunction<Supplier<MetadataState>, Consumer<ByteString>, ClusterBackup> backups,
    ExecutorService executor,
    MemoryPool pool,
    Path directory,
    BooleanSupplier diskHasRoom,
    long backlogLimitBytes,
    Duration maxDisconnection,
    boolean sendsModuleValues,
    LongSupplier nanoTime) {}
