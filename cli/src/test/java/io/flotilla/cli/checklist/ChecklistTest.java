package io.flotilla.cli.checklist;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.flotilla.cli.Golden;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.Terminal;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.archiving.ArchiveStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Changes a cluster that passes every check, in protobuf's text format, and checks the results. */
final class ChecklistTest {
  private static final String NODE =
      """
      name: 'n%1$d' zone: 'z%1$d' raft { host: '10.0.0.%1$d' } reachable: true
      phase: NODE_PHASE_SERVING version: '0.4.0' feature_level: 6 metadata_voter: true replica_of: 0
      heap_max_bytes: 2147483648 disk_total_bytes: 10737418240 disk_free_bytes: 8589934592
      clock { millis: %1$d error_millis: 2 }
      environment {
        memory_limit_bytes: 4294967296 memory_needed_bytes: 3221225472 data_bytes: 536870912
        file_system: 'ext4' fsync_millis: %1$d max_open_files: 65536 max_clients: 10000
        needed_open_files: 11024
        max_mappings: 65530 tls_clients: 'required' tls_nodes: 'required'
        certificate_seconds_left: 8640000 token_required: true
      }
      """;

  private final ClusterStatus.Builder status = ClusterStatus.newBuilder();
  private final ArchiveStatus.Builder archive = ArchiveStatus.newBuilder();

  ChecklistTest() throws IOException {
    merge(status, "cluster_id: 'c' health: HEALTH_OK feature_level: 6 slots_served: 16384");
    status.setEvictionPolicy("noeviction");
    status.addShardsBuilder();
    for (int i = 1; i <= 3; i++) {
      merge(status.addNodesBuilder(), NODE.formatted(i));
    }
    merge(archive, "enabled: true last_base_millis: 1 lag_millis: 4000");
  }

  private static void merge(Message.Builder message, String text) throws IOException {
    TextFormat.merge(text, message);
  }

  private NodeStatus.Builder n3() {
    return status.getNodesBuilder(2);
  }

  private Checklist checklist(Check... skipped) {
    return Checklist.of(status.build(), archive.build(), Set.of(skipped), false);
  }

  private Checklist.Item item(Check check) {
    return checklist().items().stream().filter(i -> i.check() == check).findAny().orElseThrow();
  }

  private List<Check> checksWith(Result result) {
    return checklist().items().stream()
        .filter(item -> item.result() == result)
        .map(Checklist.Item::check)
        .toList();
  }

  private Finding assertResult(Check check, Result result, String detail) {
    Finding worst = item(check).findings().getFirst();
    assertThat(item(check).result()).isEqualTo(result);
    assertThat(worst.detail()).contains(detail);
    assertThat(worst.remedy().isEmpty()).isEqualTo(result == Result.PASS);
    return worst;
  }

  @Test
  void preparedClusterPassesEveryCheck() {
    assertThat(checksWith(Result.PASS)).containsExactly(Check.values());
    assertThat(checklist().exitCode()).isEqualTo(ExitCode.OK);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          ZONES        | WARNING | zone: ''                                          | is not set
          ZONES        | FAILURE | zone: 'z1'                                        | with zone z1
          ZONES        | FAILURE | raft { host: '10.0.0.1' }                         | with host 10.0.0.1
          MEMBERS      | FAILURE | environment { has_initial_members: true }         | is set
          CLOCKS       | PASS    | clock { millis: 498 }                             | within 500 ms
          CLOCKS       | WARNING | clock { millis: 602 }                             | 600 ms ahead of
          CLOCKS       | FAILURE | clock { millis: -5999 }                           | 6000 ms behind
          CLOCKS       | UNKNOWN | clock { millis: 602 error_millis: 200 }           | give or take 202
          CLOCKS       | UNKNOWN | clock { error_millis: 600 }                       | give or take 602
          MEMORY       | FAILURE | environment { memory_limit_bytes: 2684354560 }    | 3.0 GiB of the 2.5 GiB
          MEMORY       | WARNING | environment { data_bytes: 1073741824 }            | below the 2.1 GiB
          DISK         | FAILURE | environment { file_system: 'tmpfs' }              | a reboot erases
          DISK         | FAILURE | environment { file_system: 'overlay' }            | with its container
          DISK         | FAILURE | short_of: 'disk'                                  | of 10.0 GiB free
          DISK         | WARNING | disk_free_bytes: 2000000000                       | 20% should stay free
          DISK         | WARNING | environment { data_bytes: 2147483648 }            | may take 10.5 GiB
          DISK         | WARNING | environment { index_bytes: 2147483648 }           | may take 9.0 GiB
          DISK         | UNKNOWN | disk_total_bytes: 0                               | no size
          DISK         | WARNING | environment { archive_location: 2 }               | the data's volume
          BACKUP       | FAILURE | environment { archive_location: 3 }               | inside the data
          BACKUP       | UNKNOWN | environment { archive_location: 4 }               | cannot examine
          TLS          | WARNING | http { port: 8080 }                               | without TLS
          FSYNC        | PASS    | environment { fsync_millis: 9 }                   | less than 10 ms
          FSYNC        | WARNING | environment { fsync_millis: 10 }                  | 10 ms or more
          FSYNC        | FAILURE | environment { fsync_millis: 50 }                  | 50 ms or more
          FSYNC        | UNKNOWN | environment { fsync_millis: -1 }                  | not measured
          OPEN_FILES   | PASS    | environment { max_open_files: 11024 }             | is 11024
          OPEN_FILES   | FAILURE | environment { max_open_files: 11023 }             | needs 11024
          OPEN_FILES   | FAILURE | environment { needed_open_files: 66024 }          | needs 66024
          OPEN_FILES   | UNKNOWN | environment { needed_open_files: 0 }              | not report
          MAPPINGS     | FAILURE | environment { max_mappings: 20000 }               | 20000, below
          MAPPINGS     | UNKNOWN | environment { max_mappings: 0 }                   | cannot read
          TLS          | FAILURE | environment { tls_clients: 'accepted' }           | clients is accepted
          TLS          | FAILURE | environment { tls_nodes: 'off' }                  | nodes is off
          CERTIFICATES | PASS    | environment { certificate_seconds_left: 0 }       | no certificate
          CERTIFICATES | WARNING | environment { certificate_seconds_left: 86400 }   | expires in 1d
          CERTIFICATES | FAILURE | environment { certificate_seconds_left: -5 }      | expired 5s ago
          PASSWORDS    | FAILURE | environment { open_users: 2 }                     | 2 users
          PASSWORDS    | FAILURE | environment { sentinel_open: true }               | Sentinel
          TOKEN        | FAILURE | environment { token_required: false }             | without the admin token
          """)
  void findingNamesTheNode(Check check, Result result, String change, String detail)
      throws IOException {
    merge(n3(), change);

    assertThat(assertResult(check, result, detail).nodes()).contains("n3").doesNotContain("n2");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          HEALTH  | FAILURE | health: HEALTH_DEGRADED problems: 'n3 is late'    | n3 is late
          HEALTH  | WARNING | warnings: 'n3 is passed over'                     | passed over
          HEALTH  | PASS    | warnings: 'the cluster tolerates no node failure' | 16384 slots
          HEALTH  | UNKNOWN | health: HEALTH_UNSPECIFIED                        | not ok
          WRITES  | FAILURE | migration { read_only_databases: 16 }             | READONLY
          EVICTION | WARNING | eviction_policy: 'allkeys-lru'                   | allkeys-lru
          EVICTION | UNKNOWN | eviction_policy: ''                              | not reported
          VERSION | WARNING | feature_level: 5                                  | is at level 5
          """)
  void statusIsEvaluated(Check check, Result result, String change, String detail)
      throws IOException {
    merge(status, change);

    assertResult(check, result, detail);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          FAILURE | enabled: false                         | is off
          FAILURE | last_base_millis: 0                    | until a base
          FAILURE | gap: true                              | until a base
          FAILURE | lagging: true lag_millis: 360000       | lags by 6m
          WARNING | last_error: 'access denied'            | access denied
          UNKNOWN | lagging: true shards { unknown: true } | no leader
          """)
  void archiveIsEvaluated(Result result, String change, String detail) throws IOException {
    merge(archive, change);

    assertResult(Check.BACKUP, result, detail);
  }

  @Test
  void missingArchiveStatusIsUnknown() {
    assertThat(Checklist.of(status.build(), null, Set.of(), false).exitCode())
        .isEqualTo(ExitCode.INCOMPLETE);
  }

  @Test
  void everyGroupNeedsThreeVoters() {
    n3().setMetadataVoter(false);
    assertResult(Check.REPLICAS, Result.FAILURE, "the metadata group has 2");
    assertResult(Check.ZONES, Result.FAILURE, "the metadata group loses its quorum");

    n3().setMetadataVoter(true).clearReplicaOf();
    assertResult(Check.REPLICAS, Result.FAILURE, "shard 0 has 2");
  }

  @Test
  void fiveReplicasMayShareThreeZones() throws IOException {
    merge(status.addNodesBuilder(), NODE.formatted(4) + "zone: 'z1'");
    merge(status.addNodesBuilder(), NODE.formatted(5) + "zone: 'z2'");

    assertResult(Check.ZONES, Result.PASS, "keeps its quorum");
  }

  @Test
  void nodeThatReportsNothingPassesNoCheckOfItsOwn() {
    n3().clearEnvironment().clearClock().setVersion("0.3.0");
    assertThat(checksWith(Result.PASS))
        .containsExactly(
            Check.HEALTH, Check.WRITES, Check.EVICTION, Check.REPLICAS, Check.ZONES, Check.BACKUP);
    assertThat(checksWith(Result.WARNING)).containsExactly(Check.VERSION);
    assertThat(checklist().exitCode()).isEqualTo(ExitCode.INCOMPLETE);
    assertResult(Check.TLS, Result.UNKNOWN, "not reported by version 0.3.0");

    n3().setPhase(NodePhase.NODE_PHASE_LOADING);
    assertResult(Check.TLS, Result.UNKNOWN, "still starting");

    n3().setReachable(false);
    assertResult(Check.TLS, Result.UNKNOWN, "unreachable");
    assertResult(Check.VERSION, Result.UNKNOWN, "unreachable");
  }

  @Test
  void shardWhoseClockIsOffFailsAlthoughTheNodesAgree() {
    status.getShardsBuilder(0).setClockAheadMillis(7_200_000);

    assertResult(Check.CLOCKS, Result.FAILURE, "7200000 ms ahead of the median");
  }

  @Test
  void clocksAreUnknownThroughAnOlderNode() {
    status.getNodesBuilderList().forEach(NodeStatus.Builder::clearClock);

    assertResult(Check.CLOCKS, Result.UNKNOWN, "not measured by the connected node");
  }

  @Test
  void exitCodeIsThatOfTheWorstCheckThatIsNotSkipped() {
    n3().setZone("");
    assertThat(checklist().exitCode()).isEqualTo(ExitCode.OK);
    assertThat(Checklist.of(status.build(), archive.build(), Set.of(), true).exitCode())
        .isEqualTo(ExitCode.DEGRADED);

    n3().getEnvironmentBuilder().setFsyncMillis(-1).setTlsNodes("off");
    assertThat(checklist().exitCode()).isEqualTo(ExitCode.DEGRADED);
    assertThat(checklist(Check.TLS).exitCode()).isEqualTo(ExitCode.INCOMPLETE);
    assertThat(checklist(Check.TLS, Check.FSYNC).exitCode()).isEqualTo(ExitCode.OK);

    status.setHealth(Health.HEALTH_DOWN).addProblems("shard 0 has no reachable leader");
    assertThat(checklist().exitCode()).isEqualTo(ExitCode.DOWN);
    assertThat(checklist(Check.HEALTH).exitCode()).isEqualTo(ExitCode.DEGRADED);
  }

  @Test
  void outputIsStable() throws IOException {
    merge(n3(), "zone: '' environment { max_open_files: 1024 tls_nodes: 'off' fsync_millis: -1 }");
    Checklist checklist = checklist(Check.TLS);

    Golden.assertEquals(
        "src/test/resources/pages/check.txt", ChecklistViews.text(checklist, Terminal.PLAIN));
    assertThat(ChecklistViews.json(checklist).toString())
        .startsWith("{\"cluster_id\":\"c\",\"exit_code\":7,\"checks\":[{\"name\":\"health\"")
        .contains(
            """
            {"name":"tls","result":"skipped","manual":"docs/security.md#tls","findings":[{"result":\
            "failure","nodes":["n3"],"detail":"tls.clients is required, tls.nodes is off","remedy":\
            """);
  }

  /** TidyTest then verifies that the sections to which the command refers exist. */
  @Test
  void manualListsEveryCheckWithItsSection() throws IOException {
    List<String> rows =
        Files.readAllLines(Path.of("../docs/production.md")).stream()
            .filter(line -> line.startsWith("| [`"))
            .map(line -> line.substring(2, line.indexOf(" |")))
            .toList();

    assertThat(rows)
        .containsExactlyElementsOf(
            Stream.of(Check.values())
                .map(check -> "[`%s`](%s)".formatted(check, check.manual().replace("docs/", "")))
                .toList());
  }
}
