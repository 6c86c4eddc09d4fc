package io.flotilla.node.commands;

import io.flotilla.node.backup.RdbExport;
import io.flotilla.node.backup.RdbExport.Content;
import io.flotilla.node.psync.RedisReplicas;
import io.flotilla.node.psync.ReplicaLink;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.proto.migration.ReplicaAnnouncement;
import io.flotilla.statemachine.bytes.Ascii;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a replication stream to a client, after an RDB file unless the client continues one. The
 * session stays open for the client's acknowledgments, and sends neither replies nor pushes.
 */
final class ReplicaFeed implements SessionFeature {

  private static final Logger log = LoggerFactory.getLogger(ReplicaFeed.class);

  /** Redis's repl-timeout. A replica sends something every second, even while it loads a file. */
  private static final Duration MAX_SILENCE = Duration.ofMinutes(1);

  /**
   * How the client has asked for the stream.
   *
   * @param isReplica whether it has announced a port, as a server does
   * @param replicationId null after SYNC, whose client neither reads a status line nor sends
   *     offsets
   * @param offset the bytes of that stream that the client has
   * @param acceptsMarker whether it can read a file of unknown length
   * @param acceptsNewId whether it expects the replication ID after CONTINUE
   * @param fileOnly whether the connection ends after the file
   */
  record Handshake(
      String address,
      boolean isReplica,
      ReplicaAnnouncement announcement,
      @Nullable String replicationId,
      long offset,
      boolean acceptsMarker,
      boolean acceptsNewId,
      boolean isValkey,
      boolean fileOnly,
      Content content) {

    boolean isPsync() {
      return replicationId != null;
    }

    /** Whether the client will replace its data with the file, as far as this node can tell. */
    boolean loadsKeys() {
      return !fileOnly && content == Content.ALL;
    }
  }

  /** The client gets no stream for now. */
  private static final class Refusal extends IOException {
    private static final long serialVersionUID = 1;

    Refusal(String cause) {
      super(cause);
    }
  }

  private final Session session;
  private final String user;
  private final Handshake handshake;
  private final Semaphore permits;
  private final RdbTransfer transfer;

  /** The stream's lock can be held during a write to its file, so the loop never takes it. */
  private final CompletableFuture<ReplicaLink> link = new CompletableFuture<>();

  private final OffsetReporter offsets =
      new OffsetReporter(
          task -> withLink(started -> task.run()), offset -> link.join().acknowledge(offset));

  /** Creates a feed, whose file needs one of these permits. */
  ReplicaFeed(Session session, Handshake handshake, Semaphore permits) {
    this.session = session;
    this.user = session.context().registry().authenticator().userOf(session);
    this.handshake = handshake;
    this.permits = permits;
    this.transfer = new RdbTransfer(session);
  }

  /** Takes over the connection. Call on the session's loop. */
  void start(ClientRequest request, RedisReplicas replicas) {
    session.client().type(ClientType.REPLICA);
    session.mute(true);
    request.auditStart();
    request.completeWithoutReply();
    Thread.ofVirtual().name("replica-feed").start(() -> run(replicas));
  }

  private void run(RedisReplicas replicas) {
    try {
      if (handshake.fileOnly) {
        ReplicaLink unused = synchronize(replicas); // It ends with the session.
        transfer.close();
      } else if (!session.isPlain()) {
        throw new Refusal(
            "a replication stream has the keys of all masters, so only a plain port sends it");
      } else {
        ReplicaLink started = resume(replicas);
        stream(started == null ? synchronize(replicas) : started);
      }
    } catch (Refusal e) {
      String command = handshake.isPsync() ? "psync" : "sync";
      session.context().audit(session.connection(), user, command, "", "not-run");
      if (replicas.shouldLogRefusal()) {
        log.warn("refused a Redis replica: replica={} cause={}", handshake.address, e.getMessage());
      }
      // After any other error, Redis reconnects without a delay.
      transfer.fail(handshake.isReplica ? "NOMASTERLINK" : "ERR", e);
    } catch (IOException | InterruptedException | RuntimeException e) {
      log.info(
          "closed the link of a Redis replica: replica={} cause={}",
          handshake.address,
          e.getMessage());
      transfer.fail("ERR", e);
    }
  }

  private @Nullable ReplicaLink resume(RedisReplicas replicas) {
    String id = handshake.replicationId;
    if (id == null || id.equals("?")) {
      return null;
    }
    ReplicaLink resumed = replicas.resume(id, handshake.offset, session::kill).orElse(null);
    if (resumed == null) {
      session.context().counters().failedPartialSyncs.increment();
      return null;
    }
    link.complete(resumed);
    session.context().counters().partialSyncs.increment();
    log.info("a Redis replica continues its stream: replica={}", handshake.address);
    transfer.sendContent(
        Ascii.bytes("+CONTINUE" + (handshake.acceptsNewId ? " " + id : "") + "\r\n"));
    return resumed;
  }

  private ReplicaLink synchronize(RedisReplicas replicas) throws IOException, InterruptedException {
    if (handshake.loadsKeys()) {
      requirePermission(replicas);
    }
    ReplicaLink opened =
        replicas
            .open(handshake.address, handshake.isPsync() && !handshake.fileOnly, session::kill)
            .orElseThrow(() ->
                new Refusal(
                    "this node already serves %s Redis replicas; use another node"
                        .formatted(RedisReplicas.MAX_STREAMS)));
    link.complete(opened);
    session.context().counters().fullSyncs.increment();
    log.info("a Redis replica synchronizes fully: replica={}", handshake.address);
    if (handshake.isPsync()) {
      transfer.send(Ascii.bytes("+FULLRESYNC " + opened.replicationId() + " 0\r\n"));
    }
    opened.awaitTurn(transfer::keepAlive);
    RdbExport file = opened.file(handshake.isValkey, module -> hasModule(replicas, module));
    if (handshake.acceptsMarker) {
      transfer.sendFile(file, handshake.content, permits);
    } else {
      transfer.sendFile(
          opened.withLength(file, transfer::announceLength), handshake.content, permits);
      opened.acknowledge(0); // Only a client that looks for the marker must find nothing after it.
    }
    return opened;
  }

  private void requirePermission(RedisReplicas replicas) throws Refusal {
    Optional<String> refusal;
    try {
      refusal =
          replicas.refusal(
              Objects.requireNonNullElse(handshake.replicationId, "?"), handshake.announcement);
    } catch (IOException e) {
      refusal = Optional.of("the metadata is unavailable: " + e.getMessage());
    }
    if (refusal.isPresent()) {
      throw new Refusal(refusal.get());
    }
  }

  private boolean hasModule(RedisReplicas replicas, String module) {
    return !handshake.isReplica
        || !handshake.loadsKeys()
        || replicas.sendsModuleValues()
        || handshake.announcement.modules().contains(module);
  }

  private void stream(ReplicaLink started) throws IOException, InterruptedException {
    long receivedBytes = -1;
    long receivedNanos = 0;
    while (true) {
      byte[] bytes = started.read();
      if (bytes.length > 0) {
        transfer.sendContent(bytes);
      }
      if (!handshake.isPsync() && started.offset() > 0) {
        started.acknowledge(started.offset());
      } else if (receivedBytes != session.connection().bytesIn()) {
        receivedBytes = session.connection().bytesIn();
        receivedNanos = session.context().nanoTime();
      } else if (session.context().nanoTime() - receivedNanos > MAX_SILENCE.toNanos()) {
        throw new IOException("the replica has been silent for a minute");
      }
    }
  }

  /** Handles REPLCONF ACK. */
  void acknowledge(long offset) {
    offsets.add(offset);
  }

  @Override
  public void closed() {
    withLink(ReplicaLink::close);
  }

  private void withLink(Consumer<ReplicaLink> action) {
    var unused = link.thenAcceptAsync(action, Thread::startVirtualThread);
  }
}
