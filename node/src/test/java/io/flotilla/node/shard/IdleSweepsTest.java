package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.timing.Activity;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.LogEntry;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** An idle node wakes shortly before a sweep is due. */
class IdleSweepsTest {
  private final ScriptedNode node = new ScriptedNode(ProposalSettings.defaults());
  private final ScriptedNode.Shard shard = node.lead();

  @Test
  void wakesForABlockedClientsRetry() {
    var raised = shard.replica.propose(time -> new LogEntry.Raise(time, FeatureLevel.NEWEST));
    shard.apply();
    raised.join();
    write("XADD s 1-1 f v");
    write("XGROUP CREATE s g 0");
    write("XREADGROUP GROUP g a STREAMS s >");
    write("XREADGROUP GROUP g b BLOCK 0 CLAIM 5000 STREAMS s >");
    assertThat(staysIdleAfter(3000)).isTrue();
    assertThat(staysIdleAfter(1500)).isFalse();
  }

  @Test
  void wakesForAnExpirationDuringAPause() {
    write("SET key value PX 5000");
    node.shards.pauseSweepsWhile(() -> true);
    assertThat(staysIdleAfter(3000)).isTrue();
    assertThat(staysIdleAfter(1500)).isFalse();
  }

  private void write(String command) {
    node.connect().send(shard, Request.Kind.WRITE, command.split(" "));
    for (int i = 0; i < 3; i++) {
      node.advance(TimeUnit.MILLISECONDS.toNanos(5));
      shard.loop.pass();
    }
    shard.apply();
  }

  private boolean staysIdleAfter(long millis) {
    node.advance(TimeUnit.MILLISECONDS.toNanos(millis));
    Activity activity = node.shards.activity();
    while (!activity.isIdle()) {
      activity.recordQuietCheck();
    }
    node.home.now(() -> shard.replica.tick(node.nanos));
    shard.loop.pass();
    return activity.isIdle();
  }
}
