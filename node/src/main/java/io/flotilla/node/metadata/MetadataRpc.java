package io.flotilla.node.metadata;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataVerdict;
import io.flotilla.proto.nodes.AdoptRequest;
import io.flotilla.proto.nodes.AdoptResponse;
import io.flotilla.proto.nodes.GreetRequest;
import io.flotilla.proto.nodes.Greeting;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Node-to-node calls for bootstrap and metadata changes; {@code node.admin} implements them over
 * gRPC.
 *
 * <p>Non-blocking. A future fails if the other node is unreachable, rejects the call or times out.
 * {@link RejectedException} means that the other node definitely did nothing; any other failure of
 * {@link #propose} leaves the outcome unknown.
 */
public interface MetadataRpc {
  /** Queries a node's identity and cluster membership. */
  CompletableFuture<Greeting> greet(Endpoint admin, GreetRequest request, Duration timeout);

  /** Adds the node at this endpoint to the cluster. */
  CompletableFuture<AdoptResponse> adopt(Endpoint admin, AdoptRequest request, Duration timeout);

  /** Proposes a change to the metadata leader. */
  CompletableFuture<MetadataVerdict> propose(Endpoint admin, MetadataEntry entry, Duration timeout);

  /** The other node rejected the call and did nothing. */
  final class RejectedException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public RejectedException(String reason) {
      super(reason);
    }
  }
}
