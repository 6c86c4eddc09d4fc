package io.flotilla.chaos.check;

import static io.flotilla.chaos.history.Operation.fail;
import static io.flotilla.chaos.history.Operation.info;
import static io.flotilla.chaos.history.Operation.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.check.GrowingSet.Members;
import io.flotilla.chaos.history.Operation;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests the linear-time checkers: each violation can be triggered, and valid histories pass. */
final class WorkloadChecksTest {
  private static final Operation<GrowingSet.Action, Members> ADDED =
      ok(0, 0, 10, new GrowingSet.Add("s", 7), Members.of(7));

  private static Operation<GrowingSet.Action, Members> read(long call, long ret, long... elements) {
    return ok(1, call, ret, new GrowingSet.Read("s"), Members.of(elements));
  }

  @Test
  void setMustRetainAddedOrObservedElements() {
    assertThat(SetDurability.check(List.of(ADDED, read(5, 20), read(30, 40, 7)))).isEmpty();
    assertThat(SetDurability.check(List.of(ADDED, read(20, 30))))
        .singleElement()
        .asString()
        .contains("does not contain it");
    Operation<GrowingSet.Action, Members> indeterminate =
        info(0, 0, new GrowingSet.Add("s", 7), "timeout");
    assertThat(SetDurability.check(List.of(indeterminate, read(20, 30), read(40, 50, 7))))
        .isEmpty();
    assertThat(SetDurability.check(List.of(indeterminate, read(20, 30, 7), read(40, 50))))
        .as("it was seen")
        .hasSize(1);
  }

  @Test
  void setMustNotContainUnexpectedElements() {
    assertThat(SetDurability.check(List.of(read(20, 30, 9))))
        .singleElement()
        .asString()
        .contains("never added: 9");
    assertThat(
            SetDurability.check(
                List.of(fail(0, 0, 10, new GrowingSet.Add("s", 7), "MOVED"), read(20, 30, 7))))
        .singleElement()
        .asString()
        .contains("although its add failed");
    assertThat(
            SetDurability.check(
                List.of(read(0, 5, 7), ok(0, 20, 30, new GrowingSet.Add("s", 7), Members.of(7)))))
        .singleElement()
        .asString()
        .contains("before it was added");
    assertThat(SetDurability.check(List.of(ok(0, 0, 10, new GrowingSet.Add("s", 7), Members.NONE))))
        .singleElement()
        .asString()
        .contains("existed before");
  }

  private static final Operation<Fifo.Action, Long> PUSHED =
      ok(0, 0, 10, new Fifo.Push("q", 7), 1L);

  private static Operation<Fifo.Action, Long> popped(long call, long value) {
    return ok(1, call, call + 5, new Fifo.Pop("q"), value);
  }

  @Test
  void queueMustDeliverEachValueOnce() {
    assertThat(QueueDelivery.check(List.of(PUSHED, popped(20, 7), popped(30, Fifo.NOTHING))))
        .isEmpty();
    assertThat(QueueDelivery.check(List.of(PUSHED, popped(20, 7), popped(30, 7))))
        .singleElement()
        .asString()
        .contains("2 times");
    assertThat(QueueDelivery.check(List.of(PUSHED, popped(30, Fifo.NOTHING))))
        .singleElement()
        .asString()
        .contains("never delivered");
    assertThat(
            QueueDelivery.check(
                List.of(
                    PUSHED, info(2, 15, new Fifo.Pop("q"), "timeout"), popped(30, Fifo.NOTHING))))
        .as("the indeterminate pop may have removed it")
        .isEmpty();
    assertThat(QueueDelivery.check(List.of(popped(20, 8))))
        .singleElement()
        .asString()
        .contains("never pushed: 8");
    assertThat(
            QueueDelivery.check(
                List.of(fail(0, 0, 10, new Fifo.Push("q", 7), "MOVED"), popped(20, 7))))
        .singleElement()
        .asString()
        .contains("although its push failed");
  }

  private static final Duration TTL = Duration.ofNanos(1000);
  private static final Duration SLACK = Duration.ofNanos(100);
  private static final Operation<ExpiryChecker.Action, Boolean> SET =
      ok(0, 0, 50, new ExpiryChecker.Set("k", TTL), true);

  private static Operation<ExpiryChecker.Action, Boolean> exists(
      long call, long ret, boolean present) {
    return ok(1, call, ret, new ExpiryChecker.Read("k"), present);
  }

  private static List<String> expiry(Operation<ExpiryChecker.Action, Boolean> read) {
    return ExpiryChecker.check(List.of(SET, read), SLACK);
  }

  @Test
  void keyMustExpireWithinWindow() {
    assertThat(expiry(exists(60, 70, true))).isEmpty();
    assertThat(expiry(exists(20, 70, false))).as("concurrent with its set").isEmpty();
    assertThat(expiry(exists(60, 70, false))).singleElement().asString().contains("missing");
    assertThat(expiry(exists(950, 960, false))).as("within the slack").isEmpty();
    assertThat(expiry(exists(1149, 1160, true))).as("within the slack").isEmpty();
    assertThat(expiry(exists(1151, 1160, true)))
        .singleElement()
        .asString()
        .contains("still exists");
    assertThat(
            ExpiryChecker.check(
                List.of(SET, exists(950, 960, false), exists(970, 980, true)), SLACK))
        .singleElement()
        .asString()
        .contains("reappeared");
    assertThat(
            ExpiryChecker.check(
                List.of(
                    fail(0, 0, 50, new ExpiryChecker.Set("k", TTL), "MOVED"), exists(60, 70, true)),
                SLACK))
        .singleElement()
        .asString()
        .contains("its set failed");
    assertThat(
            ExpiryChecker.check(
                List.of(
                    info(0, 0, new ExpiryChecker.Set("k", TTL), "EOF"), exists(5000, 6000, true)),
                SLACK))
        .as("it may have been set at any time")
        .isEmpty();
  }

  private static final PubSubDelivery.Message FIRST = new PubSubDelivery.Message("c", 1, 1);
  private static final PubSubDelivery.Message SECOND = new PubSubDelivery.Message("c", 1, 2);
  private static final PubSubDelivery.Message OTHER_SESSION = new PubSubDelivery.Message("c", 2, 1);
  private static final PubSubDelivery.Message REJECTED = new PubSubDelivery.Message("c", 3, 1);
  private static final List<Operation<PubSubDelivery.Message, Long>> PUBLISHED =
      List.of(
          ok(0, 10, 20, FIRST, 1L),
          ok(0, 30, 40, SECOND, 1L),
          info(1, 30, OTHER_SESSION, "timeout"),
          fail(2, 30, 40, REJECTED, "CLUSTERDOWN"));

  private static PubSubDelivery.Subscription received(PubSubDelivery.Message... messages) {
    return new PubSubDelivery.Subscription("c", 25, 100, List.of(messages));
  }

  @Test
  void onlyMessageLossIsAllowed() {
    assertThat(
            PubSubDelivery.check(
                PUBLISHED, List.of(received(), received(FIRST, OTHER_SESSION, SECOND))))
        .isEmpty();
    for (var wrong :
        Map.of(
                "received twice", received(FIRST, FIRST),
                "out of order", received(SECOND, FIRST),
                "never published", received(new PubSubDelivery.Message("c", 9, 9)),
                "although its publish failed", received(REJECTED))
            .entrySet()) {
      assertThat(PubSubDelivery.check(PUBLISHED, List.of(wrong.getValue())))
          .singleElement()
          .asString()
          .contains(wrong.getKey());
    }
    assertThat(
            PubSubDelivery.check(
                PUBLISHED,
                List.of(new PubSubDelivery.Subscription("other", 25, 100, List.of(FIRST)))))
        .singleElement()
        .asString()
        .contains("on channel other");
  }

  /** Only messages acknowledged while a subscription was active are expected: here, the second. */
  @Test
  void statisticsCountOnlyActiveSubscriptions() {
    assertThat(PubSubDelivery.statistics(PUBLISHED, List.of(received(FIRST, SECOND), received())))
        .isEqualTo(new PubSubDelivery.Statistics(2, 2, 1));
  }
}
