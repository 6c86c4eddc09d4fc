package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import java.io.IOException;
import org.junit.jupiter.api.Test;

/** Setting the replicated clock back must not undo anything that a client has seen. */
final class ResetClockTest {
  private static final long RIGHT_MILLIS = 2_000_000;
  private static final long AHEAD_MILLIS = 9_000_000;

  private final PlainShard shard = new PlainShard().raised();

  ResetClockTest() {
    shard.nowMillis = AHEAD_MILLIS;
    shard.run(0, "SET other v");
  }

  private boolean tryReset() {
    shard.nowMillis = RIGHT_MILLIS;
    shard.apply(new LogEntry.ResetClock(RIGHT_MILLIS, 1));
    return shard.machine.replicatedTimeMillis() == RIGHT_MILLIS;
  }

  private void sweep() {
    long now = shard.machine.replicatedTimeMillis();
    shard.apply(new LogEntry.Sweep(shard.nowMillis, shard.machine.due(now, 10)));
  }

  @Test
  void absoluteTimesAndTimeAreRightAfterward() {
    String time = "EVAL \"return redis.call('TIME')[1]\" 0";
    assertThat(shard.run(0, time)).isEqualTo("\"9000\"");
    assertThat(tryReset()).isTrue();
    shard.run(0, "SET k v EXAT 2600");
    assertThat(shard.run(0, "TTL k")).contains("600");
    assertThat(shard.run(0, time)).isEqualTo("\"2000\"");
  }

  @Test
  void waitsUntilExpiredKeysAndFieldsOfEveryDatabaseAreRemoved() {
    shard.run(3, "SET k v PX 10");
    shard.run(0, "HSET h gone v kept v");
    shard.run(0, "HPEXPIRE h 20 FIELDS 1 gone");
    shard.apply(new LogEntry.Advance(AHEAD_MILLIS + 20));

    assertThat(tryReset()).isFalse();
    shard.run(3, "DEL k");
    assertThat(tryReset()).isFalse();
    sweep();
    assertThat(tryReset()).isTrue();
    assertThat(shard.run(0, "HKEYS h")).contains("kept").doesNotContain("gone");
  }

  @Test
  void keysKeepTheirExpirationTimesAndStreamIdsIncrease() {
    shard.run(0, "SET k v PX 10");
    assertThat(shard.run(0, "XADD s * f v")).contains("9000000-0");
    assertThat(tryReset()).isTrue();
    assertThat(shard.run(0, "PEXPIRETIME k")).contains("9000010");
    assertThat(shard.run(0, "XADD s * f v")).contains("9000000-1");
    assertThat(shard.run(0, "XADD new * f v")).contains("2000000-0");
  }

  @Test
  void watchSeesExpirationsButNotTheReset() {
    shard.run(0, "SET short v PX 10");
    shard.run(0, "SET long v PX 100");
    BatchItem.Watched expiring = shard.watch(0, "short");
    BatchItem.Watched lasting = shard.watch(0, "long");
    shard.apply(new LogEntry.Advance(AHEAD_MILLIS + 10));
    sweep();
    assertThat(tryReset()).isTrue();
    assertThat(shard.isUnchanged(expiring)).isFalse();
    assertThat(shard.isUnchanged(lasting)).isTrue();
  }

  @Test
  void entryOfAnotherTermHasNoEffect() {
    shard.apply(new LogEntry.ResetClock(RIGHT_MILLIS, 0));
    assertThat(shard.machine.replicatedTimeMillis()).isEqualTo(AHEAD_MILLIS);
  }

  @Test
  void slotMoveStartsAgain() {
    SlotExport export = shard.machine.moves().beginExport(1, SlotSet.ALL);
    assertThat(tryReset()).isTrue();
    assertThatThrownBy(() -> export.next(1000))
        .isInstanceOf(SlotExport.ExportFailedException.class);
  }

  @Test
  void snapshotHasTheNewTime() throws IOException {
    assertThat(tryReset()).isTrue();
    PlainShard restored = new PlainShard();
    restored.restore(shard.snapshot());
    assertThat(restored.machine.replicatedTimeMillis()).isEqualTo(RIGHT_MILLIS);
  }
}
