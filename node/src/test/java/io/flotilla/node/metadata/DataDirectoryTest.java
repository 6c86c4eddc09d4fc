package io.flotilla.node.metadata;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.BitFlips;
import io.flotilla.proto.identity.FormationPlan;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.identity.NodeIdentity;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node that starts with the wrong directory would vote with another node's Raft state. */
final class DataDirectoryTest {
  @TempDir Path root;

  private Path directory() {
    return root.resolve("n1");
  }

  private static FormationPlan planFor(NodeId id) {
    return BootstrapPlan.plan(
        List.of(FakeNodes.node(id.hex(), "n1", 7300), FakeNodes.node("b".repeat(40), "n2", 7301)),
        0,
        0,
        new java.security.SecureRandom());
  }

  @Test
  void idIsGeneratedOnceAndPersisted() throws IOException {
    NodeId first;
    try (DataDirectory opened = DataDirectory.open(directory(), "n1")) {
      first = opened.nodeId();
      assertThat(opened.membership()).isNull();
    }
    try (DataDirectory again = DataDirectory.open(directory(), "n1")) {
      assertThat(again.nodeId()).isEqualTo(first);
    }
    try (DataDirectory other = DataDirectory.open(root.resolve("n2"), "n2")) {
      assertThat(other.nodeId()).isNotEqualTo(first);
    }
  }

  @Test
  void damagedDivergenceReasonIsStillReported() throws IOException {
    try (DataDirectory opened = DataDirectory.open(directory(), "n1")) {
      opened.markDiverged("group 7: another digest");
      BitFlips.flip(directory().resolve("node.distrust"), 7);
      assertThat(opened.divergenceReason()).endsWith("7: another digest");
    }
  }

  @Test
  void newDirectoryAndUsersArePrivate() throws IOException {
    Path prepared = Files.createDirectory(root.resolve("prepared"));
    Files.setPosixFilePermissions(prepared, PosixFilePermissions.fromString("rwxr-xr-x"));
    for (Path each : List.of(directory(), prepared)) {
      try (DataDirectory opened = DataDirectory.open(each, "n1")) {
        Files.writeString(each.resolve("users.new"), "left by a crash");
        opened.saveUsers(MetadataState.getDefaultInstance());
      }
      assertThat(mode(each)).isEqualTo("rwx------");
      assertThat(mode(each.resolve("users"))).isEqualTo("rw-------");
    }
  }

  @Test
  void directoryInUseKeepsTheModeThatItsOperatorChose() throws IOException {
    DataDirectory.open(directory(), "n1").close();
    Files.setPosixFilePermissions(directory(), PosixFilePermissions.fromString("rwxr-x---"));
    DataDirectory.open(directory(), "n1").close();
    assertThat(mode(directory())).isEqualTo("rwxr-x---");
  }

  private static String mode(Path path) throws IOException {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
  }

  @Test
  void secondOpenIsRejectedWhileLocked() throws IOException {
    try (DataDirectory first = DataDirectory.open(directory(), "n1")) {
      assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
          .isInstanceOf(UnusableDirectoryException.class)
          .hasMessageContaining("another process uses it: pid " + ProcessHandle.current().pid());
      assertThat(first.nodeId()).isNotNull();
    }
    DataDirectory.open(directory(), "n1").close();
  }

  @Test
  void openIsRejectedWhileAnotherProcessHoldsLock() throws Exception {
    Process holder =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:-UsePerfData", // a killed JVM would leave its file in /tmp
                "-cp",
                System.getProperty("java.class.path"),
                DirectoryHolder.class.getName(),
                directory().toString())
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    try {
      assertThat(holder.inputReader().readLine()).isEqualTo("held");
      assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
          .isInstanceOf(UnusableDirectoryException.class)
          .hasMessageContaining("pid " + holder.pid());
    } finally {
      holder.destroyForcibly();
      assertThat(holder.waitFor(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
    DataDirectory.open(directory(), "n1").close();
  }

  /** Holds a directory until it is killed. */
  static final class DirectoryHolder {
    private DirectoryHolder() {}

    public static void main(String[] arguments) throws Exception {
      try (DataDirectory held = DataDirectory.open(Path.of(arguments[0]), "n1")) {
        System.out.println(held.nodeId() == null ? "" : "held");
        int ended = System.in.read(); // blocks until the test kills the process
        assertThat(ended).isNotZero();
      }
    }
  }

  @Test
  void otherNodesDirectoryIsRejected() throws IOException {
    DataDirectory.open(directory(), "n1").close();
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n2"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("belongs to node n1")
        .hasMessageContaining("node n2");
  }

  @Test
  void directoryWithForeignFilesIsRejected() throws IOException {
    Files.createDirectories(directory());
    Files.writeString(directory().resolve("photo.jpg"), "x");
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("photo.jpg");
  }

  @Test
  void directoryWithoutIdentityIsNotTreatedAsEmpty() throws IOException {
    DataDirectory.open(directory(), "n1").close();
    Files.delete(directory().resolve("node.identity"));
    Files.createDirectories(directory().resolve("raft"));
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("raft");
  }

  /**
   * An unreadable directory must not be treated as empty: a node that generated a new id there
   * would vote without its history once the disk recovers. The test puts directories at the file
   * paths because file permissions do not restrict root.
   */
  @Test
  void unreadableDirectoryIsRejectedWithCause() throws IOException {
    Files.createDirectories(directory().resolve("node.identity"));
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining(directory().toString())
        .hasMessageContaining("it cannot be read or written: ");
    assertThat(directory().resolve("node.identity")).as("nothing was created").isEmptyDirectory();

    Files.delete(directory().resolve("node.identity"));
    DataDirectory.open(directory(), "n1").close(); // shows that the lock was released

    Files.createDirectories(root.resolve("n2").resolve("node.lock"));
    assertThatThrownBy(() -> DataDirectory.open(root.resolve("n2"), "n2"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining(root.resolve("n2").toString())
        .hasMessageContaining("it cannot be created or written: ");
  }

  @Test
  void corruptIdentityIsRejectedAtEveryByte() throws IOException {
    try (DataDirectory opened = DataDirectory.open(directory(), "n1")) {
      opened.join(planFor(opened.nodeId()));
    }
    Path file = directory().resolve("node.identity");
    byte[] good = Files.readAllBytes(file);
    for (int i = 0; i < good.length; i++) {
      byte[] bad = good.clone();
      bad[i] ^= 0x10;
      int at = i;
      assertThatThrownBy(() -> IdentityFile.decode(directory(), bad))
          .as("byte %d", at)
          .isInstanceOf(UnusableDirectoryException.class);
    }
    Files.write(file, java.util.Arrays.copyOf(good, good.length - 1));
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("flotilla node replace");
    assertThat(Files.readAllBytes(file)).as("nothing was changed").hasSize(good.length - 1);
  }

  @Test
  void newerFormatIsRejectedOnlyWithValidChecksum() throws IOException {
    DataDirectory.open(directory(), "n1").close();
    Path file = directory().resolve("node.identity");
    byte[] bytes = Files.readAllBytes(file);
    ByteBuffer.wrap(bytes).putShort(4, (short) (IdentityFile.FORMAT + 1));
    Files.write(file, bytes);
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
        .hasMessageContaining("checksum mismatch");
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, bytes.length - Integer.BYTES);
    ByteBuffer.wrap(bytes).putInt(bytes.length - Integer.BYTES, (int) crc.getValue());
    Files.write(file, bytes);
    assertThatThrownBy(() -> DataDirectory.open(directory(), "n1"))
        .isInstanceOf(UnusableDirectoryException.class)
        .hasMessageContaining("newer Flotilla");
  }

  @Test
  void memberCannotJoinAnotherCluster() throws IOException {
    FormationPlan plan;
    try (DataDirectory opened = DataDirectory.open(directory(), "n1")) {
      plan = planFor(opened.nodeId());
      opened.join(plan);
      opened.join(plan);
      FormationPlan other = planFor(opened.nodeId());
      assertThatThrownBy(() -> opened.join(other)).isInstanceOf(IllegalStateException.class);
    }
    try (DataDirectory again = DataDirectory.open(directory(), "n1")) {
      assertThat(Objects.requireNonNull(again.membership()).getPlan()).isEqualTo(plan);
    }
  }

  @Test
  void groupStatesArePersisted() throws IOException {
    GroupId later = new GroupId(new UUID(7, 7));
    try (DataDirectory opened = DataDirectory.open(directory(), "n1")) {
      opened.join(planFor(opened.nodeId()));
      assertThat(opened.groups().values())
          .as("the metadata group and two shards")
          .containsOnly(HeldGroup.State.STATE_CREATING)
          .hasSize(3);
      for (GroupId group : opened.groups().keySet()) {
        opened.mark(group, HeldGroup.State.STATE_HELD);
      }
      opened.mark(later, HeldGroup.State.STATE_CREATING);
    }
    try (DataDirectory again = DataDirectory.open(directory(), "n1")) {
      assertThat(again.groups()).hasSize(4).containsEntry(later, HeldGroup.State.STATE_CREATING);
      again.mark(later, null);
      again.mark(later, null);
      assertThat(again.groups().values()).containsOnly(HeldGroup.State.STATE_HELD).hasSize(3);
    }
  }

  /** A supervisor restarts a stopped node, so the marker must survive the process. */
  @Test
  void divergenceMarkerIsPermanentAndKeepsFirstReason() throws IOException {
    try (DataDirectory opened = DataDirectory.open(directory(), "n1")) {
      assertThat(opened.divergenceReason()).isNull();
      opened.markDiverged("group 7: another digest");
      opened.markDiverged("something else");
    }
    try (DataDirectory again = DataDirectory.open(directory(), "n1")) {
      assertThat(again.divergenceReason()).isEqualTo("group 7: another digest");
    }
  }

  @Test
  void onlyADetachedCopyHasAFormatThatOlderVersionsReject() throws Exception {
    NodeIdentity.Builder identity = NodeIdentity.newBuilder();
    assertThat(ByteBuffer.wrap(IdentityFile.encode(identity.build())).getShort(4)).isOne();
    identity.getMembershipBuilder().getDetachedBuilder().setIncomplete(true);
    byte[] detached = IdentityFile.encode(identity.build());
    assertThat(ByteBuffer.wrap(detached).getShort(4)).isEqualTo((short) 2);
    assertThat(IdentityFile.decode(directory(), detached)).isEqualTo(identity.build());
  }
}
