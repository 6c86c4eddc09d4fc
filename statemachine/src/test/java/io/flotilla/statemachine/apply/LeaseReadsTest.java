package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.LocalReads;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class LeaseReadsTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private final PlainShard shard = new PlainShard();
  private final LeaseReads reads = shard.machine.leaseReads();
  private long version;

  @ParameterizedTest
  @ValueSource(strings = {"leader", "replicas"})
  void flagSurvivesOffAndSnapshots(String mode) throws IOException {
    shard.raised();
    settle("off", "noeviction");
    assertThat(restored().hasLeases()).isFalse();

    settle(mode, "noeviction");
    assertThat(restored().mode().name()).isEqualToIgnoringCase(mode);

    settle("off", "noeviction");
    assertThat(List.of(reads, restored()))
        .allMatch(LeaseReads::hasLeases)
        .allMatch(each -> each.mode() == LocalReads.OFF);
  }

  @Test
  void flagIsAbsentBelowLevel5() throws IOException {
    shard.apply(new LogEntry.Raise(0, 4));
    settle("replicas", "noeviction");
    assertThat(List.of(reads, restored()))
        .noneMatch(LeaseReads::hasLeases)
        .allMatch(each -> each.mode() == LocalReads.OFF);
  }

  @ParameterizedTest
  @CsvSource({"allkeys-lru, LEADER", "volatile-lfu, LEADER", "allkeys-random, REPLICAS"})
  void evictionByAccessKeepsReadsAtTheLeader(String policy, LocalReads expected) {
    shard.raised();
    settle("replicas", policy);
    assertThat(reads.mode()).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "PTTL string",
        "TTL string",
        "HPTTL hash FIELDS 1 f",
        "XPENDING stream g - + 1",
        "XINFO CONSUMERS stream g"
      })
  void replyThatUsesTheTimeNeedsTheExactTime(String line) {
    shard
        .raised()
        .exec(
            0,
            "SET string v PX 5000",
            "HSET hash f v",
            "HPEXPIRE hash 5000 FIELDS 1 f",
            "XADD stream 1-1 f v",
            "XGROUP CREATE stream g 0",
            "XREADGROUP GROUP g c STREAMS stream >");
    assertThat(read(line, true)).isNotNull();
    assertThat(read(line, false)).isNull();
    assertThat(read("GET string", false)).isNotNull();
  }

  private @Nullable Reply read(String line, boolean isExactTime) {
    byte[][] argv = Notation.arguments(line);
    Command command = requireNonNull(TABLE.find(argv));
    return reads.read(
        new UnloggedRead().scope(Scope.plain(0, false)),
        command,
        argv,
        requireNonNull(LeaseReads.keysOf(command, argv)),
        shard.nowMillis + 100,
        isExactTime,
        0);
  }

  private void settle(String mode, String policy) {
    shard.apply(
        new LogEntry.Settle(
            0, ++version, Map.of("flotilla-local-reads", mode, "maxmemory-policy", policy)));
  }

  private LeaseReads restored() throws IOException {
    PlainShard copy = new PlainShard();
    copy.restore(shard.snapshot());
    return copy.machine.leaseReads();
  }
}
