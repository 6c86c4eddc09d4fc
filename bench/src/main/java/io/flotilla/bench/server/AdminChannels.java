package io.flotilla.bench.server;

import io.flotilla.testing.launch.UpCluster;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;

/** Connects to the admin ports of an {@link UpCluster}. */
final class AdminChannels {
  private AdminChannels() {}

  static ManagedChannel to(String address) {
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        "Bearer " + UpCluster.TOKEN);
    return Grpc.newChannelBuilder(address, InsecureChannelCredentials.create())
        .intercept(MetadataUtils.newAttachHeadersInterceptor(headers))
        .build();
  }
}
