package io.flotilla.node.metrics;

import com.sun.management.GarbageCollectionNotificationInfo;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import javax.management.ListenerNotFoundException;
import javax.management.NotificationEmitter;
import javax.management.NotificationListener;
import javax.management.openmbean.CompositeData;

/** Records each stop-the-world GC pause as a latency event. */
public final class GcPauseMonitor implements AutoCloseable {
  /** GC action for a whole concurrent cycle; its pauses are reported separately. */
  private static final String CONCURRENT_CYCLE = "end of GC cycle";

  private static final List<GarbageCollectorMXBean> ALL =
      ManagementFactory.getGarbageCollectorMXBeans();

  private final List<NotificationEmitter> collectors = new ArrayList<>();
  private final NotificationListener listener;

  /** Starts monitoring, and also passes the duration of each pause to {@code pauseNanos}. */
  public GcPauseMonitor(LatencyEvents events, LongConsumer pauseNanos) {
    listener =
        (notification, unused) -> {
          GarbageCollectionNotificationInfo info =
              GarbageCollectionNotificationInfo.from((CompositeData) notification.getUserData());
          if (!info.getGcAction().equals(CONCURRENT_CYCLE)) {
            long nanos = TimeUnit.MILLISECONDS.toNanos(info.getGcInfo().getDuration());
            events.record(LatencyEvent.GC_PAUSE, nanos);
            pauseNanos.accept(nanos);
          }
        };
    for (GarbageCollectorMXBean each : ALL) {
      if (each instanceof NotificationEmitter collector) {
        collector.addNotificationListener(
            listener,
            notification ->
                notification
                    .getType()
                    .equals(GarbageCollectionNotificationInfo.GARBAGE_COLLECTION_NOTIFICATION),
            null);
        collectors.add(collector);
      }
    }
  }

  /** Returns the number of collections so far. Notifications follow it with a delay. */
  public static long collections() {
    long count = 0;
    for (GarbageCollectorMXBean each : ALL) {
      count += each.getCollectionCount();
    }
    return count;
  }

  @Override
  public void close() throws ListenerNotFoundException {
    while (!collectors.isEmpty()) {
      collectors.removeLast().removeNotificationListener(listener);
    }
  }
}
