package io.flotilla.node;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.session.RespClient;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.statemachine.command.FeatureLevel;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Why: whoever starts a new program on the directory of an older one must find all of it. The
 * directory is one that a node of feature level 1 wrote: its identity, and for the metadata and one
 * shard a log, a snapshot, and entries behind it. Beside it stands what that node answered, a
 * question a line and its answer below.
 */
@Tag("cluster")
@Tag("smoke")
class EarlierDataTest {

  @TempDir Path directory;

  private static InputStream resource(String name) {
    return requireNonNull(EarlierDataTest.class.getResourceAsStream(name), name);
  }

  private static void unpack(String name, Path to) throws IOException {
    try (ZipInputStream zip = new ZipInputStream(resource(name))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = to.resolve(entry.getName());
        if (entry.isDirectory()) {
          Files.createDirectories(file);
        } else {
          Files.createDirectories(requireNonNull(file.getParent()));
          Files.copy(zip, file);
        }
      }
    }
  }

  private static void holdsAll(NodesInProcess nodes) throws IOException {
    List<String> lines;
    try (InputStream in = resource("answers-of-level-1.txt")) {
      lines = new String(in.readAllBytes(), StandardCharsets.UTF_8).lines().toList();
    }
    try (RespClient client = new RespClient(nodes.port("n1", "client"))) {
      await().until(() -> client.call("DBSIZE").equals(lines.get(1).strip()));
      for (int i = 0; i < lines.size(); i += 2) {
        client.expect(lines.get(i), lines.get(i + 1).substring(2));
      }
    }
    assertThat(nodes.halted()).isNull();
  }

  private static FinalizeUpgradeResponse finalizeUpgrade(NodesInProcess nodes) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", nodes.port("n1", "admin"))
            .usePlaintext()
            .build();
    try {
      return AdminGrpc.newBlockingStub(channel)
          .finalizeUpgrade(FinalizeUpgradeRequest.getDefaultInstance());
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void dataOfTheFirstLevelOpensWholeAndStaysSoWhenTheLevelIsRaised() throws Exception {
    unpack("data-of-level-1.zip", directory.resolve("n1"));
    try (NodesInProcess nodes = new NodesInProcess(directory, 1).withStableLeaders()) {
      nodes.startAll();
      holdsAll(nodes);

      FinalizeUpgradeResponse upgrade = finalizeUpgrade(nodes);
      assertThat(upgrade.getPreviousLevel()).isEqualTo(1);
      assertThat(upgrade.getFeatureLevel()).isEqualTo(FeatureLevel.NEWEST);
      assertThat(upgrade.getShardsBehindList()).isEmpty();
      nodes.stop("n1");
      nodes.startAll();
      holdsAll(nodes);
    }
  }
}
