package io.flotilla.node.psync;

import com.google.protobuf.ByteString;
import io.flotilla.node.backup.BackupException;
import io.flotilla.node.backup.ClusterBackup;
import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.backup.RdbExport.Content;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.statemachine.changes.Requirement;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/**
 * One connection's side of a replication stream. One thread writes the file and reads the stream;
 * any thread may acknowledge and close.
 */
public final class ReplicaLink implements AutoCloseable {

  private static final Duration KEEP_ALIVE_INTERVAL = Duration.ofSeconds(1);

  private final StreamEnvironment environment;
  private final ReplicaStream stream;
  private final Runnable abort;
  private final Duration delay;
  private volatile long offset;
  private volatile boolean hasFile;

  /**
   * Creates a link.
   *
   * @param offset where it continues the stream; negative if it starts with a file
   * @param delay the wait before that file is prepared
   */
  ReplicaLink(
      StreamEnvironment environment,
      ReplicaStream stream,
      long offset,
      Duration delay,
      Runnable abort) {
    this.environment = environment;
    this.stream = stream;
    this.offset = Math.max(0, offset);
    this.hasFile = offset >= 0;
    this.delay = delay;
    this.abort = abort;
  }

  public String replicationId() {
    return stream.id;
  }

  /** The number of bytes of the stream that have been read. */
  public long offset() {
    return offset;
  }

  /** Waits if the client has synchronized fully several times, and runs the task once a second. */
  public void awaitTurn(Runnable keepAlive) throws InterruptedException {
    for (long i = delay.dividedBy(KEEP_ALIVE_INTERVAL); i > 0; i--) {
      keepAlive.run();
      Thread.sleep(KEEP_ALIVE_INTERVAL);
    }
  }

  /**
   * Returns an export that starts the stream, and writes the file that precedes it. It fails before
   * the first byte if the file needs a module that the client lacks.
   */
  public RdbExport file(boolean forValkey, Predicate<String> hasModule) {
    return (content, output) -> write(content, forValkey, hasModule, output);
  }

  private void write(
      Content content, boolean forValkey, Predicate<String> hasModule, Consumer<ByteString> output)
      throws IOException {
    stream.startRecording();
    List<Library> libraries = content == Content.NOTHING ? List.of() : stream.firstLibraries;
    ClusterBackup backup = environment.backups().apply(() -> metadataWith(libraries), output);
    try {
      backup.runForReplica(content == Content.ALL, forValkey, new SnapshotListener(hasModule));
    } catch (BackupException e) {
      throw new IOException(e.getMessage(), e);
    }
    if (content != Content.ALL) {
      ClusterBackup.writeLibraries(libraries, output);
    }
    hasFile = true;
  }

  private MetadataState metadataWith(List<Library> libraries) {
    return environment.metadata().get().toBuilder()
        .clearUsers()
        .clearSettings()
        .clearLibraries()
        .addAllLibraries(libraries)
        .build();
  }

  /** Returns an export that completes the file on this node, and reports its length first. */
  public RdbExport withLength(RdbExport export, LongConsumer length) {
    return (content, output) -> {
      try (Backlog file = new Backlog(environment, Long.MAX_VALUE / 2)) {
        export.write(
            content,
            chunk -> {
              try {
                file.append(chunk);
              } catch (IOException e) {
                throw new UncheckedIOException(e.getMessage(), e);
              }
              output.accept(ByteString.EMPTY);
            });
        length.accept(file.end());
        for (long at = 0; at < file.end(); at += Backlog.BLOCK_BYTES) {
          output.accept(ByteString.copyFrom(file.read(at)));
        }
      }
    };
  }

  private final class SnapshotListener implements ClusterBackup.SnapshotListener {
    private final Predicate<String> hasModule;

    SnapshotListener(Predicate<String> hasModule) {
      this.hasModule = hasModule;
    }

    @Override
    public void taken(Map<Shard, Long> indexes) {
      stream.beginAt(indexes);
    }

    @Override
    public void abandoned() {
      stream.rewind();
    }

    @Override
    public void counted(CutCount count) {
      for (String module : count.getModulesList()) {
        if (!hasModule.test(module)) {
          throw new IllegalStateException(
              "the data needs the module %s, without which Redis would exit: attach the replica with 'flotilla leave URL --standby', or set psync.module-values"
                  .formatted(module));
        }
      }
      stream.require(count.getModulesList());
      if (count.getFieldDeadlines()) {
        stream.require(List.of(Requirement.HASH_FIELD_TTL));
      }
      if (count.getRedis8Streams() || count.getAmbiguousStreams()) {
        stream.require(List.of(Requirement.REDIS_8_STREAMS));
      }
    }
  }

  /**
   * Returns the stream's next bytes, or none if a second passes. The stream starts with the first
   * {@link #acknowledge}.
   *
   * @throws IOException if the stream has ended, or this link has been closed or replaced
   */
  public byte[] read() throws IOException, InterruptedException {
    long from = offset;
    byte[] bytes = stream.read(this, from, KEEP_ALIVE_INTERVAL);
    offset = from + bytes.length;
    return bytes;
  }

  /** Reports the client's offset. One that it cannot have reached yet counts as the last sent. */
  public void acknowledge(long appliedOffset) {
    if (hasFile) {
      stream.acknowledge(this, Math.min(appliedOffset, offset));
    }
  }

  void abort() {
    abort.run();
  }

  @Override
  public void close() {
    stream.detach(this);
  }
}
