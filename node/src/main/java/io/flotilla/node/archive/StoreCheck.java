package io.flotilla.node.archive;

import io.flotilla.node.archive.ArchiveException.Reason;
import io.flotilla.node.archive.format.ArchiveKeys;
import io.flotilla.node.archive.format.ArchiveObjects;
import io.flotilla.node.archive.store.ArchiveStore;
import io.flotilla.node.archive.store.MissingObjectException;
import io.flotilla.proto.archiving.ProbeRequest;
import io.flotilla.proto.archiving.ProbeResponse;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Checks that all nodes can write, read and delete objects in one and the same store. */
final class StoreCheck {
  private final ArchiveCluster cluster;
  private final MetadataState state;
  private final String url;
  private final String prefix;

  StoreCheck(ArchiveCluster cluster, MetadataState state, String url) {
    this.cluster = cluster;
    this.state = state;
    this.url = url;
    this.prefix = new ArchiveKeys(state.getClusterId()).probes() + UUID.randomUUID() + "-";
  }

  /** Leaves the marker in the store if the check passes, and nothing otherwise. */
  void run(String marker) throws ArchiveException, InterruptedException {
    requireSuccess(probe(node -> request()));
    Map<String, ProbeResponse> written = probe(node -> request().addWriteKeys(key(node)));
    Map<String, ProbeResponse> deleted;
    try {
      requireSuccess(written);
      List<String> keys = state.getNodesList().stream().map(this::key).toList();
      requireShared(probe(node -> request().addAllReadKeys(keys)));
    } finally {
      deleted =
          probe(node ->
              succeeded(written.get(node.getName()))
                  ? request().addDeleteKeys(key(node))
                  : request());
    }
    requireSuccess(deleted);
    write(marker);
  }

  /** Has the first node store a marker. */
  void write(String marker) throws ArchiveException, InterruptedException {
    requireSuccess(
        probe(node -> node.equals(state.getNodes(0)) ? request().addWriteKeys(marker) : request()));
  }

  /** Whether the store responds to all nodes that do, and none of them finds the marker. */
  boolean hasLost(String marker) throws InterruptedException {
    Map<String, ProbeResponse> responses = probe(node -> request().addReadKeys(marker));
    return !responses.isEmpty()
        && responses.values().stream().allMatch(each -> each.getMissingKeysCount() > 0);
  }

  private static boolean succeeded(@Nullable ProbeResponse response) {
    return response != null && response.getError().isEmpty();
  }

  private void requireShared(Map<String, ProbeResponse> responses) throws ArchiveException {
    requireSuccess(responses);
    for (Map.Entry<String, ProbeResponse> reader : responses.entrySet()) {
      for (Node writer : state.getNodesList()) {
        if (reader.getValue().getMissingKeysList().contains(key(writer))) {
          throw new ArchiveException(
              Reason.STORE_NOT_SHARED,
              "the nodes do not share %s: node %s does not see what node %s wrote there. Use a directory that all nodes mount, or an S3 bucket"
                  .formatted(url, reader.getKey(), writer.getName()));
        }
      }
    }
  }

  private void requireSuccess(Map<String, ProbeResponse> responses) throws ArchiveException {
    for (Node node : state.getNodesList()) {
      ProbeResponse response = responses.get(node.getName());
      if (response == null) {
        throw new ArchiveException(
            Reason.NODE_UNREACHABLE,
            "node "
                + node.getName()
                + " is not responding, and every node must check its access to the archive");
      }
      if (!response.getError().isEmpty()) {
        throw new ArchiveException(
            Reason.STORE_UNUSABLE,
            "node " + node.getName() + " cannot use the archive: " + response.getError());
      }
    }
  }

  private Map<String, ProbeResponse> probe(Function<Node, ProbeRequest.Builder> requests)
      throws InterruptedException {
    return cluster.probe(state, node -> requests.apply(node).build());
  }

  private ProbeRequest.Builder request() {
    return ProbeRequest.newBuilder().setUrl(url);
  }

  private String key(Node node) {
    return prefix + node.getId();
  }

  /** Executes a request on the called node. */
  static ProbeResponse execute(ArchiveStore store, ArchiveKeys keys, ProbeRequest request) {
    ProbeResponse.Builder response = ProbeResponse.newBuilder();
    try {
      requireProbes(keys, request);
      for (String key : request.getWriteKeysList()) {
        ArchiveObjects.write(store, key, new byte[0]);
      }
      for (String key : request.getReadKeysList()) {
        try {
          byte[] unused = ArchiveObjects.read(store, key);
        } catch (MissingObjectException e) {
          response.addMissingKeys(key);
        }
      }
      for (String key : request.getDeleteKeysList()) {
        store.delete(key);
      }
    } catch (IOException e) {
      response.setError(String.valueOf(e.getMessage()));
    }
    return response.build();
  }

  /** The caller chooses the directory, so other keys would reach any of the node's files. */
  private static void requireProbes(ArchiveKeys keys, ProbeRequest request) throws IOException {
    for (List<String> named :
        List.of(
            request.getWriteKeysList(), request.getReadKeysList(), request.getDeleteKeysList())) {
      for (String key : named) {
        ArchiveKeys owner = new ArchiveKeys(key.split("/", 2)[0]);
        boolean isMarker =
            owner.history().clusterId().equals(keys.directory()) && key.startsWith(owner.markers());
        if (!key.startsWith(keys.probes()) && !isMarker) {
          throw new IOException(key + " is not a probe of this cluster");
        }
      }
    }
  }
}
