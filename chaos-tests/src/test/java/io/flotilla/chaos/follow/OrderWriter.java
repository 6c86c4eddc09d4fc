package io.flotilla.chaos.follow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;

/** An application with a plain client, which writes one numbered key after another. */
final class OrderWriter implements AutoCloseable {
  private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();
  private final AtomicInteger acknowledged = new AtomicInteger();
  private Client client;
  private Future<?> task;

  OrderWriter(int port) {
    client = new Client(port);
    task = startWriting(client);
  }

  private Future<?> startWriting(Client to) {
    return executor.scheduleWithFixedDelay(
        () -> {
          to.call("SET order:" + acknowledged + " paid:" + acknowledged);
          acknowledged.incrementAndGet();
        },
        0,
        10,
        TimeUnit.MILLISECONDS);
  }

  void awaitMoreOrders() {
    int wanted = acknowledged.get() + 50;
    Awaitility.await("writes are acknowledged")
        .until(() -> task.isDone() || acknowledged.get() >= wanted);
    if (task.isDone()) {
      throw new AssertionError("a write failed", task.exceptionNow());
    }
  }

  void switchAfterRefusal(int port) {
    Awaitility.await("a write fails").until(task::isDone);
    assertThat(task.exceptionNow()).hasMessageMatching("(NOREPLICAS|READONLY) .*");
    System.out.println("Writes acknowledged by the source: " + acknowledged);
    client.close();
    client = new Client(port);
    task = startWriting(client);
  }

  /** Checks that the current server has exactly the acknowledged writes. */
  void stopAndVerify() {
    executor.close();
    for (int order = 0; order < acknowledged.get(); order++) {
      assertThat(client.call("GET order:" + order)).isEqualTo("paid:" + order);
    }
    assertThat(client.call("DBSIZE")).isEqualTo(acknowledged.toString());
    System.out.println("Writes acknowledged and read back: " + acknowledged);
  }

  @Override
  public void close() {
    executor.close();
    client.close();
  }
}
