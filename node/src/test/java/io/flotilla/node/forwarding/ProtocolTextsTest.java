package io.flotilla.node.forwarding;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.MigrationFence;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Pins the texts on which processes of released versions act. Never change one of them. */
final class ProtocolTextsTest {
  @Test
  void messagesKeepTheirTexts() {
    assertThat(
            Stream.of(ProtocolMessage.values())
                .map(each -> each + ": " + each.text() + "\n")
                .collect(joining()))
        .isEqualTo(
            """
            ELECTION: an election is in progress
            LOCK_WAIT_TIMED_OUT: timed out waiting for a key that a transaction has locked
            LOCK_WAITERS_FULL: requests that wait for locked keys hold too much memory
            LEADER_MEMORY_FULL: in-flight requests hold too much memory on the shard's leader
            SNAPSHOT_IN_PROGRESS: another snapshot is in progress
            NO_HEAP_FOR_COPY: the heap has no space for a copy of a large value
            RESTORING_INDEXES: has not caught up with its search indexes
            REPLACING_NODE: has not finished replacing
            WAITING_FOR_LINKS: is waiting for links
            SNAPSHOT_PROGRESS: MiB of snapshots
            READING_LOGS: reading its logs
            REPLAY_PROGRESS: (entry
            ID_RETIRED: its id is retired
            PREVIOUS_EXIT: the previous process ended
            """);
  }

  @Test
  void messageIsRecognizedAmongDetailsAndNeverAsAnother() {
    for (ProtocolMessage sent : ProtocolMessage.values()) {
      assertThat(ProtocolMessage.values())
          .filteredOn(each -> each.isIn("shard 1: node n2: " + sent.text() + " (details)"))
          .containsExactly(sent);
    }
  }

  @Test
  void memoryRejectionsKeepTheirTexts() {
    assertThat(MemoryRejection.values())
        .extracting(each -> each.resultOf(new GroupId(new UUID(1, 2)), 1))
        .extracting(result -> result.end() + ": " + result.reason())
        .containsExactly(
            "REJECTED: in-flight requests hold too much memory on the shard's leader",
            "REJECTED: the request had to wait for memory on the shard's leader",
            "REJECTED: the request does not fit in the free heap of the shard's nodes",
            "TOO_LARGE: the request is larger than an eighth of the heap of the shard's leader");
  }

  /** Origins, coordinators and importers compare a shard's replies with these. */
  @Test
  void errorRepliesKeepTheirTexts() {
    assertThat(
            Stream.of(
                    Meter.OUT_OF_MEMORY,
                    Meter.replyTooLarge(1 << 20),
                    MigrationFence.READ_ONLY,
                    MigrationFence.LEFT,
                    RedisErrors.execAbort(RedisErrors.NO_SUCH_KEY))
                .map(Reply.Error::text))
        .containsExactly(
            "OOM command not allowed when used memory > 'maxmemory'.",
            "OOM command not allowed: the replies and temporary results of one command, script or"
                + " transaction may take 1048576 bytes with the memory that is free now (-Xmx)",
            "READONLY You can't write against a read only replica. This cluster is the target of a"
                + " migration: finish it with 'flotilla follow --cut-over', or run 'flotilla"
                + " migration abandon'",
            "READONLY You can't write against a read only replica. This cluster has been left for a"
                + " Redis server, which 'flotilla status' names: write there, or run 'flotilla leave"
                + " --undo'",
            "EXECABORT Transaction discarded because of: ERR no such key");
  }
}
