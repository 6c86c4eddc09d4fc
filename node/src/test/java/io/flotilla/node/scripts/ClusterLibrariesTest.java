package io.flotilla.node.scripts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.scripts.ClusterLibraries.Policy;
import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.statemachine.bytes.Ascii;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Several nodes change one set of libraries, and an OK reply must hold for every shard. */
final class ClusterLibrariesTest {
  @AutoClose private final TestNode host = TestNode.leading(1);
  private final MachineCluster cluster = host.cluster;
  private final ClusterLibraries one = new ClusterLibraries(cluster, Duration.ofMinutes(1));
  private final ClusterLibraries other = new ClusterLibraries(cluster, Duration.ofMinutes(1));

  private static byte[] text(String name, String function) {
    return Ascii.bytes(FunctionCommandsTest.library(name, function, ""));
  }

  private static void load(ClusterLibraries node, String name, String function) {
    node.load(
        () -> ClusterLibraries.compile(List.of(text(name, function))),
        Policy.APPEND,
        false,
        taken -> "ERR exists");
  }

  private List<String> functions() {
    return one.read().all().stream().map(library -> library.functions().getFirst().name()).toList();
  }

  @Test
  void eachNodeAcceptsBroadcastCommandOnce() {
    load(one, "lib", "f");
    assertThatThrownBy(() -> load(other, "lib", "g")).hasMessage("ERR exists");
    load(other, "lib", "f");
    assertThatThrownBy(() -> load(one, "lib", "f")).hasMessage("ERR exists");
    assertThatThrownBy(() -> load(other, "lib", "f")).hasMessage("ERR exists");

    one.delete("lib", false);
    other.delete("lib", false);
    assertThatThrownBy(() -> other.delete("lib", false)).hasMessage("ERR Library not found");
    assertThatThrownBy(() -> other.delete("never", false)).hasMessage("ERR Library not found");
  }

  @Test
  void concurrentChangeIsKeptAndCheckedForConflicts() {
    cluster.concurrentChange = () -> load(other, "a", "f");
    load(one, "b", "g");
    cluster.concurrentChange = () -> load(other, "c", "h");

    assertThatThrownBy(() -> load(one, "d", "h")).hasMessage("ERR Function h already exists");
    assertThat(functions()).containsExactly("f", "g", "h");
  }

  @Test
  void unconfirmedShardMakesOutcomeUnknown() {
    cluster.down = TestNode.group(0);

    assertThatThrownBy(() -> load(new ClusterLibraries(cluster, Duration.ZERO), "lib", "f"))
        .hasMessageStartingWith("TIMEOUT outcome unknown: shard 0");
  }

  @Test
  void scriptLoadThatFailsAfterTheFirstShardHasAnUnknownOutcome() {
    try (TestNode node = TestNode.leading(2);
        RespClient client = node.connect()) {
      node.cluster.failing = TestNode.group(0);
      client.expect("SCRIPT LOAD return(1)", "(error) OOM no room");
      node.cluster.failing = TestNode.group(1);
      assertThat(client.call("SCRIPT LOAD return(1)"))
          .startsWith("(error) TIMEOUT partially applied: ")
          .contains("no room");
    }
  }

  @Test
  void importAppliesKeyPolicyToExistingLibrary() {
    assertThat(importing(ImportExisting.IMPORT_EXISTING_FAIL).load(text("lib", "f"))).isNull();
    assertThat(importing(ImportExisting.IMPORT_EXISTING_FAIL).load(text("lib", "f"))).isNull();
    assertThat(importing(ImportExisting.IMPORT_EXISTING_FAIL).load(text("lib", "g")))
        .contains("different library named 'lib'");
    assertThat(importing(ImportExisting.IMPORT_EXISTING_SKIP).load(text("lib", "g"))).isNull();
    assertThat(functions()).containsExactly("f");

    assertThat(importing(ImportExisting.IMPORT_EXISTING_REPLACE).load(text("lib", "g"))).isNull();
    assertThat(functions()).containsExactly("g");
  }

  @Test
  void checkValidatesLibrariesWithoutLoading() {
    LibraryImport check =
        new LibraryImport(cluster, ImportBegin.newBuilder().setCheckOnly(true).build());

    assertThat(check.load(text("lib", "f"))).isNull();
    assertThat(check.load(Ascii.bytes("return 1"))).isEqualTo("Missing library metadata");
    assertThat(functions()).isEmpty();
  }

  private LibraryImport importing(ImportExisting existing) {
    return new LibraryImport(cluster, ImportBegin.newBuilder().setExisting(existing).build());
  }
}
