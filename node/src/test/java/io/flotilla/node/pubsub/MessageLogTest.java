package io.flotilla.node.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.pubsub.MessageLog.ResumePoint;
import org.junit.jupiter.api.Test;

/**
 * A reconnecting node must receive everything that it missed and nothing that predates its
 * subscribers, or be notified of the loss.
 */
final class MessageLogTest {
  private static final int MESSAGE = 800;

  /** The log holds ten messages; one is appended per nanosecond. */
  private static MessageLog logOf(int messages) {
    MessageLog log = new MessageLog(10 * MessageLog.cost(MESSAGE), new MemoryPool(1 << 30));
    for (int i = 0; i < messages; i++) {
      log.append(new byte[MESSAGE], false, i);
    }
    return log;
  }

  @Test
  void fullPoolDropsOnlyWhatNoConnectedNodeNeeds() {
    MemoryPool pool = new MemoryPool(30 * MessageLog.cost(MESSAGE));
    MessageLog log = new MessageLog(1 << 20, pool);
    for (int i = 0; i < 8; i++) {
      log.append(new byte[MESSAGE], false, i);
    }
    log.deliveredBefore(5);
    assertThat(log.keptCost()).isEqualTo(5 * MessageLog.cost(MESSAGE));

    pool.open(MemoryUse.REPLIES).add(pool.capacityBytes());
    log.deliveredBefore(5);

    assertThat(log.first()).isEqualTo(5);
    assertThat(log.keptCost()).isZero();
  }

  @Test
  void reconnectedNodeResumesAtItsPosition() {
    assertThat(logOf(5).resumePoint(3, -1)).isEqualTo(new ResumePoint(3, Loss.NONE));
    assertThat(logOf(5).resumePoint(5, -1)).isEqualTo(new ResumePoint(5, Loss.NONE));
  }

  @Test
  void messagesBeforeFirstSubscriberAreSkipped() {
    assertThat(logOf(5).resumePoint(0, 3)).isEqualTo(new ResumePoint(3, Loss.NONE));
    assertThat(logOf(5).resumePoint(0, 9)).isEqualTo(new ResumePoint(5, Loss.NONE));
    assertThat(logOf(20).resumePoint(0, 15))
        .as("the dropped messages had no subscribers")
        .isEqualTo(new ResumePoint(15, Loss.NONE));
  }

  @Test
  void dropsOldestFirstAndReportsLoss() {
    MessageLog log = logOf(20);
    assertThat(log.first()).isEqualTo(10);
    assertThat(log.resumePoint(9, 0)).isEqualTo(new ResumePoint(10, Loss.MESSAGES));
    assertThat(log.resumePoint(10, 0)).isEqualTo(new ResumePoint(10, Loss.NONE));
  }

  @Test
  void keyspaceEventsForADisconnectedNodeDisplaceOnlyEachOther() {
    MessageLog log = logOf(3);
    for (int i = 3; i < 100; i++) {
      log.append(new byte[MESSAGE], true, i);
      log.deliveredBefore(log.end());
    }

    assertThat(log.resumePoint(0, 0)).isEqualTo(new ResumePoint(0, Loss.KEYSPACE_EVENTS));
    assertThat(log.firstFrom(3)).isEqualTo(98);
    assertThat(log.resumePoint(98, 0)).isEqualTo(new ResumePoint(98, Loss.NONE));
    log.deliveredBefore(0);
    assertThat(log.releasedCost())
        .as("after the reconnect, publishers wait only for what is retained")
        .isEqualTo(95 * MessageLog.cost(MESSAGE));
  }

  @Test
  void keyspaceEventsAreKeptForConnectedNodes() {
    MessageLog log = logOf(0);
    for (int i = 0; i < 10; i++) {
      log.append(new byte[MESSAGE], true, i);
    }
    assertThat(log.first()).isZero();
    assertThat(log.hasDroppedFrom(0)).isFalse();

    log.append(new byte[MESSAGE], true, 10);
    assertThat(log.hasDroppedFrom(0)).isTrue();
    assertThat(log.releasedCost()).isEqualTo(MessageLog.cost(MESSAGE));
  }

  @Test
  void longMessageIsSplitAndFullyRetained() {
    MessageLog log = logOf(5);
    int length = 2 * MessageLog.PART_BYTES + 1;
    log.deliveredBefore(log.end());
    long before = log.releasedCost();
    log.append(new byte[length], false, 5);
    assertThat(log.first()).isEqualTo(5);
    assertThat(log.end()).isEqualTo(8);
    assertThat(log.part(5).begins()).isTrue();
    assertThat(log.part(6).begins() || log.part(6).ends()).isFalse();
    assertThat(log.part(7).ends()).isTrue();
    assertThat(log.part(7).bytes()).hasSize(1);
    log.deliveredBefore(log.end());
    assertThat(log.releasedCost() - before).isEqualTo(MessageLog.cost(length));
    log.truncateBefore(8);
    assertThat(log.first()).isEqualTo(8);
  }
}
