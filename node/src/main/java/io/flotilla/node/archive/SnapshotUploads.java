package io.flotilla.node.archive;

import io.flotilla.node.archive.store.StoreRetries;
import io.flotilla.node.archive.store.TransientStoreException;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.proto.archive.BaseShard;
import io.flotilla.proto.archiving.UploadSnapshotRequest;
import io.flotilla.proto.archiving.UploadSnapshotResponse;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Uploads this node's pinned snapshots for a base, one part at a time. The coordinator polls each
 * upload, which ends early if its snapshot is released. Thread-safe.
 */
final class SnapshotUploads {
  private static final Logger log = LoggerFactory.getLogger(SnapshotUploads.class);

  /** How long a poll waits, so that a small snapshot needs only one. */
  private static final Duration POLL_WAIT = Duration.ofMillis(250);

  /** A base may take hours, so one failed request must not end it. */
  private static final int MAX_ATTEMPTS = 3;

  /** How long a base outlasts an outage. Its next attempt then prefers other replicas. */
  private static final Duration MAX_OUTAGE = Duration.ofMinutes(5);

  private static final String LOW_ON_DISK = "the disk is too full to keep a snapshot for the base";

  /** The snapshots that a backup has pinned on this node. */
  interface Pins {
    /** Throws if the snapshot was released, and otherwise marks it as in use. */
    Pin get(GroupId group, long id) throws IOException;

    boolean contains(GroupId group, long id);

    void release(GroupId group, long id);
  }

  /** A pinned snapshot. */
  record Pin(LogPosition position, Content content) {}

  /** Opens a snapshot's content. */
  interface Content {
    InputStream open() throws IOException;
  }

  private record Key(GroupId group, long id) {}

  private final Pins pins;
  private final Executor executor;
  private final StoreRetries retries;
  private final Map<Key, FutureTask<BaseShard>> uploads = new ConcurrentHashMap<>();
  private volatile boolean lowOnDisk;

  SnapshotUploads(Pins pins, Executor executor, StoreRetries retries) {
    this.pins = pins;
    this.executor = executor;
    this.retries = retries;
  }

  static StoreRetries newRetries() {
    return new StoreRetries(
        MAX_OUTAGE,
        problem -> log.warn("the archive's base is waiting for the store: cause={}", problem));
  }

  UploadSnapshotResponse startOrPoll(ArchiveWriter writer, UploadSnapshotRequest request)
      throws IOException, InterruptedException {
    Key key = new Key(new GroupId(UUID.fromString(request.getGroupId())), request.getSnapshotId());
    if (lowOnDisk) {
      throw new IOException(LOW_ON_DISK);
    }
    Pin pin = pins.get(key.group, key.id);
    FutureTask<BaseShard> created =
        new FutureTask<>(() -> upload(writer, key, pin, request.getBaseMillis()));
    FutureTask<BaseShard> upload = uploads.putIfAbsent(key, created);
    if (upload == null) {
      upload = created;
      executor.execute(created);
    }
    try {
      return UploadSnapshotResponse.newBuilder()
          .setShard(upload.get(POLL_WAIT.toNanos(), TimeUnit.NANOSECONDS))
          .build();
    } catch (TimeoutException e) {
      return UploadSnapshotResponse.newBuilder().setError(retries.problem()).build();
    } catch (CancellationException e) {
      throw new IOException(lowOnDisk ? LOW_ON_DISK : "the snapshot was released", e);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException known ? known : new IOException(e.getCause());
    }
  }

  private BaseShard upload(ArchiveWriter writer, Key key, Pin pin, long baseMillis)
      throws IOException {
    String groupId = key.group.toString();
    int parts = 0;
    long bytes = 0;
    try (InputStream content = pin.content.open()) {
      for (byte[] part = content.readNBytes(writer.maxObjectBytes());
          part.length > 0;
          part = content.readNBytes(writer.maxObjectBytes())) {
        bytes += write(writer, writer.keys().part(baseMillis, groupId, parts++), part);
      }
    }
    return BaseShard.newBuilder()
        .setGroupId(groupId)
        .setGroupSeed(key.group.randomSeed())
        .setTerm(pin.position.term())
        .setIndex(pin.position.index())
        .setParts(parts)
        .setBytes(bytes)
        .build();
  }

  private int write(ArchiveWriter writer, String key, byte[] part) throws IOException {
    return retries.call(() -> {
      attempt(writer, key, part);
      return part.length;
    });
  }

  /** A directory's failures are not classified, so they are repeated briefly. */
  private static void attempt(ArchiveWriter writer, String key, byte[] part) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        writer.write(key, part);
        return;
      } catch (IOException e) {
        if (e instanceof TransientStoreException
            || attempt == MAX_ATTEMPTS
            || Thread.currentThread().isInterrupted()) {
          throw e;
        }
      }
    }
  }

  /** Ends the uploads of released snapshots. A node that is low on disk releases them all. */
  void tick(boolean nowLowOnDisk) {
    lowOnDisk = nowLowOnDisk;
    uploads.forEach((key, upload) -> {
      if (nowLowOnDisk) {
        pins.release(key.group, key.id);
      }
      if (!pins.contains(key.group, key.id)) {
        upload.cancel(true);
        uploads.remove(key);
      }
    });
  }
}
