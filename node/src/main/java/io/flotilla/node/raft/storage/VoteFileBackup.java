package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Arrays;
import java.util.Properties;

/**
 * Keeps a hard link to the file that stores the current term and vote, so that they survive a
 * failed write.
 *
 * <p>On a full disk Ratis replaces that file with an empty one; {@link VoteFileSpaceCheck} explains
 * how and makes it rare. The link preserves the last intact file and needs no space. On file
 * systems without hard links it is a copy.
 *
 * <p><b>Invariant.</b> Ratis persists a term or vote before it sends it, and {@link #keep} runs
 * before any message that may carry a new one is sent. So the backup is never older than what a
 * peer has seen, and a later write that failed was never announced. Both renames go through the
 * same journal, so neither is fsynced here: a power loss that undoes the second leaves an intact
 * file under the original name.
 *
 * <p>Only a transport that calls {@link #keep} may leave a backup behind: see {@link #delete}.
 * Thread-safe.
 */
public final class VoteFileBackup {
  private final Path voteFile;
  private final Path backup;
  private byte[] backupBytes = {};

  /**
   * The contents of a vote file.
   *
   * @param term the replica's term
   * @param votedFor the candidate it voted for in that term; empty if none
   */
  public record Vote(long term, String votedFor) {
    /**
     * Parses Ratis's vote file.
     *
     * @throws IOException if it is incomplete; the message is meant to follow the file name
     */
    public static Vote parse(byte[] file) throws IOException {
      Properties properties = new Properties();
      long term;
      try {
        properties.load(new StringReader(new String(file, StandardCharsets.UTF_8)));
        term = Long.parseLong(properties.getProperty("term", ""));
      } catch (IllegalArgumentException e) {
        throw new IOException("the term and vote file cannot be parsed", e);
      }
      String votedFor = properties.getProperty("votedFor");
      if (votedFor == null) {
        throw new IOException("the term and vote file has no vote");
      }
      return new Vote(term, votedFor);
    }
  }

  /**
   * @param voteFile Ratis's file
   * @param backup the hard link, on the same file system
   */
  VoteFileBackup(Path voteFile, Path backup) {
    this.voteFile = voteFile;
    this.backup = backup;
  }

  /**
   * Backs up the file's current contents; cheap if they are unchanged.
   *
   * @throws IOException if the file is incomplete or the backup failed; the term and vote must not
   *     be sent then
   */
  public synchronized void keep() throws IOException {
    byte[] now = Files.readAllBytes(voteFile);
    if (now.length > 0 && Arrays.equals(now, backupBytes) && Files.exists(backup)) {
      return;
    }
    Path linked = linkTo(voteFile);
    // The file may have been replaced since it was read, so validate the linked one.
    byte[] bytes = Files.readAllBytes(linked);
    Vote.parse(bytes);
    Files.move(linked, backup, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    backupBytes = bytes;
  }

  /**
   * Replaces an empty vote file with the backup.
   *
   * @return false if the file is not empty or there is no intact backup
   */
  synchronized boolean restore() throws IOException {
    if (!Files.exists(voteFile) || Files.size(voteFile) > 0 || !Files.exists(backup)) {
      return false;
    }
    try {
      Vote.parse(Files.readAllBytes(backup));
    } catch (IOException e) {
      return false;
    }
    Path linked = linkTo(backup);
    Files.move(
        linked, voteFile, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    DurableFiles.syncDirectory(DurableFiles.parent(voteFile));
    return true;
  }

  /** Deletes the backup, because the transport in use would not keep it up to date. */
  synchronized void delete() throws IOException {
    Files.deleteIfExists(backup);
    backupBytes = new byte[0];
  }

  private Path linkTo(Path file) throws IOException {
    Path link = backup.resolveSibling(backup.getFileName() + ".new");
    Files.deleteIfExists(link);
    try {
      return Files.createLink(link, file);
    } catch (UnsupportedOperationException | FileSystemException e) {
      return Files.copy(file, link);
    }
  }
}
