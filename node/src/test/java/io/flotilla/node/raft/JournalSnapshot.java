package io.flotilla.node.raft;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine.PendingSnapshot;
import io.flotilla.node.raft.storage.SnapshotFiles;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/** A snapshot with the given text as its content. */
record JournalSnapshot(LogPosition position, String text) implements PendingSnapshot {
  static void write(SnapshotFiles files, LogPosition position, String text) throws IOException {
    files.write(new JournalSnapshot(position, text));
  }

  @Override
  public void writeTo(OutputStream out) throws IOException {
    out.write(text.getBytes(StandardCharsets.UTF_8));
  }

  @Override
  public void close() {}
}
