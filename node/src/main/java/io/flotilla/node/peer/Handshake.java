package io.flotilla.node.peer;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.proto.history.Generation;
import io.flotilla.proto.peer.Hello;
import io.flotilla.proto.peer.Refused;
import io.flotilla.proto.peer.Welcome;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Builds and validates handshake messages. Both nodes must belong to the same cluster, share a
 * protocol version, and be the node that the other expects (an address may have been reused by
 * another node, or by another cluster on the same host).
 *
 * @param clusterId this node's cluster; empty until it joins one
 * @param incarnation identifies this process of the node
 * @param maxEntryBytes the largest log entry that this node accepts; 0 if not advertised
 * @param secret authenticates the nodes; see {@link HandshakeProofs}
 */
record Handshake(
    Supplier<String> clusterId,
    NodeId self,
    long incarnation,
    int maxEntryBytes,
    ClusterSecret secret,
    HistoryCheck history) {
  /** The newest protocol version that this release supports. */
  static final int PROTOCOL_VERSION = 1;

  /** The oldest protocol version that this release supports. */
  static final int OLDEST_PROTOCOL_VERSION = 1;

  /** Size limit of a handshake frame. */
  static final int MAX_BYTES = 1024;

  static final String NO_PROOF =
      "no proof of the cluster secret: all nodes need the same admin.token-file";

  static final String SUSPENDED = "this node's data directory may be out of date";

  byte[] hello(NodeId expected) {
    return Hello.newBuilder()
        .setProtocolVersion(PROTOCOL_VERSION)
        .setClusterId(clusterId.get())
        .setNodeId(self.hex())
        .setIncarnation(incarnation)
        .setMeantNodeId(expected.hex())
        .setLastSeen(history.lastSeen(expected))
        .addAllRuns(history.recentRuns())
        .setChallenge(secret.exists() ? HandshakeProofs.newChallenge() : ByteString.EMPTY)
        .setLongestEntryBytes(maxEntryBytes)
        .build()
        .toByteArray();
  }

  /** The accepting node's result for a hello: a peer, or the reason for rejecting it. */
  record HelloResult(
      @Nullable NodeId peer,
      int version,
      int maxEntryBytes,
      boolean bothHaveSecrets,
      Generation lastSeen,
      List<Generation> runs,
      String rejection,
      boolean meantOtherNode) {
    static HelloResult reject(String reason) {
      return reject(reason, false);
    }

    static HelloResult reject(String reason, boolean meantOtherNode) {
      return new HelloResult(
          null, 0, 0, false, Generation.getDefaultInstance(), List.of(), reason, meantOtherNode);
    }
  }

  HelloResult checkHello(ByteBuffer body) {
    Hello hello;
    try {
      hello = Hello.parseFrom(body);
    } catch (InvalidProtocolBufferException e) {
      return HelloResult.reject("not a Flotilla hello message");
    }
    String cluster = clusterId.get();
    if (cluster.isEmpty()) {
      return HelloResult.reject("node " + self.brief() + " has not joined a cluster yet");
    }
    if (!hello.getClusterId().equals(cluster)) {
      return HelloResult.reject(
          "node "
              + self.brief()
              + " belongs to cluster "
              + cluster
              + ", not to "
              + (hello.getClusterId().isEmpty() ? "none" : hello.getClusterId()));
    }
    if (!hello.getMeantNodeId().equals(self.hex())) {
      return HelloResult.reject("this is node " + self + ", not " + hello.getMeantNodeId(), true);
    }
    if (hello.getProtocolVersion() < OLDEST_PROTOCOL_VERSION) {
      return HelloResult.reject(
          "node "
              + self.brief()
              + " supports versions "
              + OLDEST_PROTOCOL_VERSION
              + " to "
              + PROTOCOL_VERSION
              + " of the peer protocol, not "
              + hello.getProtocolVersion());
    }
    NodeId peer;
    try {
      peer = new NodeId(hello.getNodeId());
    } catch (IllegalArgumentException e) {
      return HelloResult.reject("\"" + hello.getNodeId() + "\" is not a valid node id");
    }
    if (peer.equals(self)) {
      return HelloResult.reject("node " + self + " cannot connect to itself");
    }
    return new HelloResult(
        peer,
        Math.min(PROTOCOL_VERSION, hello.getProtocolVersion()),
        hello.getLongestEntryBytes(),
        secret.exists() && !hello.getChallenge().isEmpty(),
        hello.getLastSeen(),
        hello.getRunsList(),
        "",
        false);
  }

  byte[] welcome(NodeId peer, int version, ByteString proof) {
    return Welcome.newBuilder()
        .setProtocolVersion(version)
        .setProof(proof)
        .setLastSeen(history.lastSeen(peer))
        .addAllRuns(history.recentRuns())
        .setNodeId(self.hex())
        .setIncarnation(incarnation)
        .setLongestEntryBytes(maxEntryBytes)
        .build()
        .toByteArray();
  }

  static byte[] rejected(String reason) {
    return Refused.newBuilder().setWhy(reason).build().toByteArray();
  }

  /**
   * The connecting node's result for the response to its hello.
   *
   * @param error null if accepted, otherwise the reason
   */
  record WelcomeResult(
      @Nullable String error,
      int maxEntryBytes,
      ByteString proof,
      Generation lastSeen,
      List<Generation> runs) {
    static WelcomeResult failure(String error) {
      return new WelcomeResult(
          error, 0, ByteString.EMPTY, Generation.getDefaultInstance(), List.of());
    }
  }

  WelcomeResult read(NodeId expected, int kind, ByteBuffer body) {
    try {
      if (kind == FrameKind.REFUSED.number()) {
        return WelcomeResult.failure("rejected: " + Refused.parseFrom(body).getWhy());
      }
      if (kind != FrameKind.WELCOME.number()) {
        return WelcomeResult.failure("unexpected handshake response: frame kind " + kind);
      }
      Welcome welcome = Welcome.parseFrom(body);
      if (!welcome.getNodeId().equals(expected.hex())) {
        return WelcomeResult.failure("unexpected node " + welcome.getNodeId() + " at this address");
      }
      int version = welcome.getProtocolVersion();
      return version < OLDEST_PROTOCOL_VERSION || version > PROTOCOL_VERSION
          ? WelcomeResult.failure("peer requires version " + version + " of the peer protocol")
          : new WelcomeResult(
              null,
              welcome.getLongestEntryBytes(),
              welcome.getProof(),
              welcome.getLastSeen(),
              welcome.getRunsList());
    } catch (InvalidProtocolBufferException e) {
      return WelcomeResult.failure("cannot parse handshake response");
    }
  }
}
