package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchiveStatusRequest;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.archiving.StopArchiveRequest;
import io.flotilla.proto.archiving.SyncArchiveRequest;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * {@code flotilla archive start}, {@code stop}, {@code status} and {@code sync} against a fake
 * node.
 */
final class ArchiveWriteCommandsTest {
  private static final String ENDPOINT = "node:7300";

  private final InProcessNetwork network = new InProcessNetwork();
  private final List<Object> requests = new CopyOnWriteArrayList<>();
  private final ArchiveStatus.Builder status =
      ArchiveStatus.newBuilder()
          .setEnabled(true)
          .setUrl("/archive")
          .setUploadEveryMillis(10_000)
          .setBaseEveryMillis(86_400_000)
          .setRetainMillis(604_800_000);
  @TempDir private Path directory = Path.of("");

  private final class FakeArchiving extends ArchivingGrpc.ArchivingImplBase {
    @Override
    public void start(StartArchiveRequest request, StreamObserver<ArchiveStatus> to) {
      respond(request, to);
    }

    @Override
    public void stop(StopArchiveRequest request, StreamObserver<ArchiveStatus> to) {
      status.setEnabled(false);
      respond(request, to);
    }

    @Override
    public void status(ArchiveStatusRequest request, StreamObserver<ArchiveStatus> to) {
      respond(request, to);
    }

    @Override
    public void sync(SyncArchiveRequest request, StreamObserver<ArchiveStatus> to) {
      if (status.getLastError().isEmpty()) {
        status.setLastBaseMillis(1000).setRecoverableUntilMillis(2000);
        respond(request, to);
      } else {
        to.onError(Status.UNAVAILABLE.withDescription(status.getLastError()).asRuntimeException());
      }
    }

    private void respond(Object request, StreamObserver<ArchiveStatus> to) {
      requests.add(request);
      to.onNext(status.build());
      to.onCompleted();
    }
  }

  @BeforeEach
  void serve() throws IOException {
    network.serve(ENDPOINT, List.of(new FakeAdmin(), new FakeArchiving()));
  }

  @AfterEach
  void close() {
    network.close();
  }

  private String run(int exitCode, String line) {
    return network.run(ENDPOINT, directory, exitCode, line);
  }

  @Test
  void startSendsOnlyTheGivenOptionsAndWaitsForTheFirstBase() {
    assertThat(run(0, "archive start /archive --retain 2d"))
        .contains("log every 10s, base every 1d, retained for 7d");

    assertThat(requests)
        .containsExactly(
            StartArchiveRequest.newBuilder()
                .setUrl("/archive")
                .setRetainMillis(172_800_000)
                .build(),
            SyncArchiveRequest.getDefaultInstance());
    assertThat(run(0, "archive stop"))
        .isEqualTo("Archiving is off. The last archive was /archive\n");
  }

  @Test
  void statusNamesALaterHistoryAndItsCause() {
    assertThat(run(0, "archive status")).doesNotContain("History");
    status.setHistory("h0000abcd").setHistoryCause("another copy wrote");
    assertThat(run(0, "archive status"))
        .containsPattern("History: +h0000abcd, .* because another copy wrote");
  }

  @Test
  void failingStoreHasAnExitCodeInEachCommand() {
    status.setLagging(true).setLastError("the store is full").addShardsBuilder().setError("full");

    assertThat(run(6, "archive start /archive"))
        .contains("The first base is not complete: the store is full");
    assertThat(run(3, "archive sync --base")).contains("the store is full");
    assertThat(run(7, "archive status")).contains("the store is full", "failing");
    assertThat(run(7, "archive status -o json")).contains("\"lagging\" : true");
  }
}
