package io.flotilla.node.archive.recovery;

import static io.flotilla.node.archive.recovery.Recoveries.LATEST;
import static io.flotilla.node.archive.recovery.Recoveries.at;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Metadata records that were deleted, or were lost with their leader during an outage. */
final class MissingMetadataTest extends ArchiveFixture {
  private static final String OUTDATED = "users, settings and function libraries may be outdated";

  @BeforeEach
  void takeBase() throws IOException {
    cluster.base();
  }

  private void addUserAt(int seconds) {
    cluster.at(seconds);
    cluster.metadata.addUsersBuilder().setName("user" + seconds);
  }

  private String recordUserAt(int seconds) throws IOException {
    addUserAt(seconds);
    return cluster.uploadMetadata();
  }

  private void assertExact(int seconds) throws IOException {
    archive.export(at(seconds));
    assertThat(archive.notices).isEmpty();
  }

  @Test
  void deletedRecordIsReportedForItsTimesOnly() throws IOException {
    recordUserAt(10);
    String deleted = recordUserAt(20);
    String next = recordUserAt(30);
    writeAt(40);
    assertExact(25);
    cluster.delete(deleted);

    archive.export(at(25));
    assertThat(archive.notices)
        .singleElement()
        .asString()
        .contains(OUTDATED, "14:00:10", "14:00:30");
    assertExact(5);
    assertExact(30);
    assertThat(archive.verify().getProblemsList())
        .singleElement()
        .asString()
        .contains(next, "missing");
  }

  @Test
  void deletedLastRecordIsReported() throws IOException {
    String deleted = recordUserAt(10);
    writeAt(20);
    cluster.delete(deleted);

    archive.export(LATEST);
    assertThat(archive.notices).singleElement().asString().contains(OUTDATED);
    assertThat(archive.verify().getProblemsList()).isEmpty(); // Its upload may only be pending.
    assertThat(archive.notices).singleElement().asString().contains(OUTDATED);
  }

  @Test
  void changeThatWasLostWithItsLeaderIsReportedButIsNoDamage() throws IOException {
    addUserAt(10);
    cluster.at(20);
    cluster.uploadMetadataAsNewLeader();
    writeAt(30);

    archive.export(at(15));
    assertThat(archive.notices).singleElement().asString().contains(OUTDATED, "14:00:20");
    assertExact(20);
    assertThat(archive.verify().getProblemsList()).isEmpty();
  }

  @Test
  void newLeaderAndExpiredRecordsAreNoProblem() throws IOException {
    String expired = recordUserAt(10);
    recordUserAt(20);
    cluster.base();
    cluster.at(30);
    cluster.uploadMetadataAsNewLeader();
    writeAt(40);
    cluster.delete(expired);
    cluster.delete(cluster.keys.manifest(ArchivedCluster.START));

    assertExact(25);
    assertThat(archive.verify().getProblemsList()).isEmpty();
  }
}
