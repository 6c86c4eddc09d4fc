package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An announced term and vote can be restored after a full disk has emptied the file. */
class VoteFileBackupTest {
  private static final String FIRST = "#a date\nterm=3\nvotedFor=n1\n";
  private static final String SECOND = "#a date\nterm=4\nvotedFor=\n";

  @TempDir Path dir;
  private Path voteFile;
  private Path backupFile;
  private VoteFileBackup backup;

  @BeforeEach
  void setUp() {
    voteFile = dir.resolve("raft-meta");
    backupFile = dir.resolve("vote");
    backup = new VoteFileBackup(voteFile, backupFile);
  }

  /** Writes like Ratis: renames a new file over the old one, even if it is empty. */
  private void ratisWrites(String text) throws IOException {
    Path file = dir.resolve("raft-meta.tmp");
    Files.writeString(file, text);
    Files.move(file, voteFile, StandardCopyOption.REPLACE_EXISTING);
  }

  @Test
  void backupFollowsFile() throws IOException {
    ratisWrites(FIRST);
    backup.keep();
    backup.keep();
    assertThat(backupFile).hasContent(FIRST);
    ratisWrites(SECOND);
    assertThat(backupFile).hasContent(FIRST);
    backup.keep();
    assertThat(backupFile).hasContent(SECOND);
  }

  @Test
  void emptiedFileIsNotBackedUpAndIsRestored() throws IOException {
    ratisWrites(FIRST);
    backup.keep();
    ratisWrites("");
    assertThatThrownBy(backup::keep).isInstanceOf(IOException.class);
    assertThat(backupFile).hasContent(FIRST);
    VoteFileBackup afterARestart = new VoteFileBackup(voteFile, backupFile);
    assertThat(afterARestart.restore()).isTrue();
    assertThat(voteFile).hasContent(FIRST);
    ratisWrites(SECOND);
    afterARestart.keep();
    ratisWrites("");
    assertThat(afterARestart.restore()).as("again").isTrue();
    assertThat(voteFile).hasContent(SECOND);
  }

  /** Other damage needs an operator: the file may be newer than the backup. */
  @Test
  void onlyEmptyFileIsReplaced() throws IOException {
    ratisWrites(FIRST);
    backup.keep();
    ratisWrites("term=");
    assertThatThrownBy(backup::keep).hasMessageContaining("cannot be parsed");
    assertThat(backup.restore()).isFalse();
    ratisWrites("term=5\n");
    assertThatThrownBy(backup::keep).hasMessageContaining("has no vote");
    assertThat(backup.restore()).isFalse();
  }

  @Test
  void nothingIsRestoredWithoutIntactBackup() throws IOException {
    assertThat(backup.restore()).as("no files at all").isFalse();
    ratisWrites("");
    assertThat(backup.restore()).as("no backup").isFalse();
    Files.writeString(backupFile, "");
    assertThat(backup.restore()).as("an empty backup").isFalse();
  }

  @Test
  void deletedBackupIsNotRestored() throws IOException {
    ratisWrites(FIRST);
    backup.keep();
    backup.delete();
    ratisWrites("");
    assertThat(backup.restore()).isFalse();
    ratisWrites(FIRST);
    backup.keep();
    assertThat(backupFile).as("backed up again").hasContent(FIRST);
  }

  /** Not every file system supports hard links. */
  @Test
  void backupIsCopyWithoutHardLinks() throws IOException {
    try (FileSystem zip =
        FileSystems.newFileSystem(dir.resolve("a.zip"), Map.of("create", "true"))) {
      Path theirs = zip.getPath("/raft-meta");
      Path ours = zip.getPath("/vote");
      Files.writeString(theirs, FIRST);
      new VoteFileBackup(theirs, ours).keep();
      assertThat(Files.readString(ours)).isEqualTo(FIRST);
    }
  }
}
