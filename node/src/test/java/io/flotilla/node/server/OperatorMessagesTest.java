package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportRequest;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ReshapeRequest;
import io.flotilla.proto.admin.StatusRequest;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real nodes respond to common operator mistakes with the cause and the next step. */
@Tag("cluster")
final class OperatorMessagesTest {
  @TempDir Path directory;

  private final List<ManagedChannel> channels = new ArrayList<>();

  @AfterEach
  void closeChannels() {
    channels.forEach(ManagedChannel::shutdownNow);
  }

  private ManagedChannel channel(NodesInProcess nodes) {
    channels.add(
        Grpc.newChannelBuilderForAddress(
                "127.0.0.1", nodes.port("n1", "admin"), InsecureChannelCredentials.create())
            .build());
    return channels.getLast();
  }

  @Test
  void statusDuringFormationNamesMemberWithDifferentToken() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 3)) {
      for (String name : List.of("n1", "n3")) {
        Path token =
            Files.writeString(directory.resolve(name + ".token"), "the-token-of-node-" + name);
        Future<RunningNode> unused =
            nodes.with("admin.token-file", token.toString()).startAsync(name, nodes.names());
      }
      Metadata headers = new Metadata();
      headers.put(
          Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
          "Bearer the-token-of-node-n1");
      AdminBlockingStub admin =
          AdminGrpc.newBlockingStub(channel(nodes))
              .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));

      await()
          .untilAsserted(() ->
              assertThatThrownBy(() -> admin.status(StatusRequest.getDefaultInstance()))
                  .hasMessageContainingAll(
                      "n1 is not serving yet: member n3=",
                      "different admin token",
                      "admin.token-file"));
    }
  }

  @Test
  void addingMemberChangesNothing() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 1)) {
      nodes.startAll();
      AdminBlockingStub admin = AdminGrpc.newBlockingStub(channel(nodes));
      ReshapeRequest.Builder request = ReshapeRequest.newBuilder();
      request
          .getAddNodesBuilder()
          .addAdminsBuilder()
          .setHost("127.0.0.1")
          .setPort(nodes.port("n1", "admin"));

      OperationStatus result = admin.reshape(request.build());

      assertThat(result.getState()).isEqualTo(OperationState.OPERATION_STATE_DONE);
      assertThat(result.getNote()).startsWith("n1 is already a member; nothing was changed");
      assertThat(
              admin.listOperations(ListOperationsRequest.getDefaultInstance()).getOperationsList())
          .isEmpty();
    }
  }

  @Test
  void checkWarnsIfFileDoesNotFitInMemory() throws Exception {
    try (NodesInProcess nodes = new NodesInProcess(directory, 1)) {
      nodes.startAll();
      ManagedChannel channel = channel(nodes);
      assertThat(memoryWarnings(channel)).isEmpty();

      try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
        assertThat(client.call("CONFIG SET maxmemory 2mb")).isEqualTo("OK");
      }
      await()
          .untilAsserted(() ->
              assertThat(memoryWarnings(channel))
                  .containsExactly(
                      "node n1 has 1 MiB free for data, but the keys need about 3 MiB there"));
    }
  }

  /** Checks an RDB file with one string of 3 MB and no checksum. */
  private static List<String> memoryWarnings(ManagedChannel channel) {
    int valueBytes = 3_000_000;
    byte[] header = "REDIS0009\0\1k\200".getBytes(StandardCharsets.ISO_8859_1);
    ByteBuffer file =
        ByteBuffer.allocate(header.length + Integer.BYTES + valueBytes + 1 + Long.BYTES);
    file.put(header).putInt(valueBytes).put(new byte[valueBytes]).put((byte) 0xff);
    CompletableFuture<List<String>> warnings = new CompletableFuture<>();
    StreamObserver<ImportRequest> upload =
        AdminGrpc.newStub(channel)
            .importFile(
                new StreamObserver<>() {
                  @Override
                  public void onNext(ImportProgress progress) {
                    if (progress.getDone()) {
                      warnings.complete(progress.getMemoryWarningsList());
                    }
                  }

                  @Override
                  public void onError(Throwable failure) {
                    warnings.completeExceptionally(failure);
                  }

                  @Override
                  public void onCompleted() {}
                });
    upload.onNext(
        ImportRequest.newBuilder().setBegin(ImportBegin.newBuilder().setCheckOnly(true)).build());
    upload.onNext(ImportRequest.newBuilder().setData(ByteString.copyFrom(file.array())).build());
    upload.onCompleted();
    return warnings.join();
  }
}
