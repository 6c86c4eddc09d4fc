package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.proto.admin.Identity;
import io.flotilla.proto.admin.NodePhase;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A backup produces a complete file or none, whatever happens to the sending node. */
final class BackupCommandTest {
  private static final ByteString BYTES = ByteString.copyFromUtf8("REDIS0010 and so on");

  @TempDir private Path directory = Path.of("");
  @AutoClose private final InProcessNetwork network = new InProcessNetwork();
  private final StringWriter err = new StringWriter();
  private final Sender sender = new Sender();

  /** Fake node that fails {@code breaks} times and then sends a file. */
  private static final class Sender extends AdminGrpc.AdminImplBase {
    int failuresLeft;
    BackupRequest lastRequest = BackupRequest.getDefaultInstance();

    @Override
    public void identify(IdentifyRequest request, StreamObserver<Identity> to) {
      to.onNext(Identity.newBuilder().setPhase(NodePhase.NODE_PHASE_SERVING).build());
      to.onCompleted();
    }

    @Override
    public void backup(BackupRequest request, StreamObserver<BackupPart> to) {
      lastRequest = request;
      to.onNext(BackupPart.newBuilder().setData(BYTES.substring(0, 7)).build());
      if (failuresLeft-- > 0) {
        to.onError(Status.UNAVAILABLE.withDescription("the node has gone").asRuntimeException());
        return;
      }
      to.onNext(BackupPart.newBuilder().setData(BYTES.substring(7)).build());
      to.onNext(
          BackupPart.newBuilder()
              .setReport(BackupReport.newBuilder().setOldestRedis("7.0").setKeys(3))
              .build());
      to.onCompleted();
    }
  }

  @BeforeEach
  void serve() throws IOException {
    network.serve("127.0.0.1:7300", sender);
  }

  private int execute(String... args) {
    return network.execute(
        new StringWriter(), err, Map.of("FLOTILLA_ENDPOINTS", "127.0.0.1:7300"), directory, args);
  }

  private void assertOnlyFile(String content) throws IOException {
    assertThat(directory.resolve("b.rdb")).hasContent(content);
    try (Stream<Path> files = Files.list(directory)) {
      assertThat(files).as("no temporary file remains").hasSize(1);
    }
  }

  @Test
  void keepsOldBackupUntilNewOneIsComplete() throws IOException {
    Files.writeString(directory.resolve("b.rdb"), "REDIS of yesterday");
    sender.failuresLeft = 99;
    assertThat(execute("backup", "b.rdb")).isEqualTo(ExitCode.UNREACHABLE.number());
    assertThat(err.toString()).contains("the node has gone").contains("No backup was created");
    assertOnlyFile("REDIS of yesterday");

    sender.failuresLeft = 1;
    assertThat(execute("backup", "b.rdb", "--slots", "0-5460,7")).isZero();
    assertThat(err.toString()).contains("Restarting the backup");
    assertOnlyFile(BYTES.toStringUtf8());
    assertThat(sender.lastRequest.getSlotsCount()).isEqualTo(2);
  }

  @Test
  void doesNotOverwriteNonRdbFile() throws IOException {
    Files.writeString(directory.resolve("b.rdb"), "Dear all");
    assertThat(execute("backup", "b.rdb")).isEqualTo(ExitCode.USAGE.number());
    assertOnlyFile("Dear all");
    assertThat(execute("backup", ".")).isEqualTo(ExitCode.USAGE.number());
    assertThat(execute("backup", "new.rdb", "--slots", "9-3")).isEqualTo(ExitCode.USAGE.number());
    assertThat(execute("backup", "no/folder/b.rdb")).isEqualTo(ExitCode.LOCAL_FAILURE.number());
    assertOnlyFile("Dear all");
  }
}
