package io.flotilla.node.metrics;

import com.sun.management.GarbageCollectionNotificationInfo;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.management.ListenerNotFoundException;
import javax.management.NotificationEmitter;
import javax.management.NotificationListener;
import javax.management.openmbean.CompositeData;

/** Makes a latency event of each time that the JVM's collector has stopped the process. */
public final class CollectorPauses implements AutoCloseable {
  /** Of collectors that work beside the program: their pauses are told by themselves. */
  private static final String CONCURRENT_CYCLE = "end of GC cycle";

  private final List<NotificationEmitter> collectors = new ArrayList<>();
  private final NotificationListener listener;

  public CollectorPauses(LatencyEvents events) {
    listener =
        (told, unused) -> {
          GarbageCollectionNotificationInfo info =
              GarbageCollectionNotificationInfo.from((CompositeData) told.getUserData());
          if (!info.getGcAction().equals(CONCURRENT_CYCLE)) {
            events.took(
                LatencyEvent.GC_PAUSE,
                TimeUnit.MILLISECONDS.toNanos(info.getGcInfo().getDuration()));
          }
        };
    for (GarbageCollectorMXBean each : ManagementFactory.getGarbageCollectorMXBeans()) {
      if (each instanceof NotificationEmitter collector) {
        collector.addNotificationListener(
            listener,
            told ->
                told.getType()
                    .equals(GarbageCollectionNotificationInfo.GARBAGE_COLLECTION_NOTIFICATION),
            null);
        collectors.add(collector);
      }
    }
  }

  @Override
  public void close() throws ListenerNotFoundException {
    while (!collectors.isEmpty()) {
      collectors.removeLast().removeNotificationListener(listener);
    }
  }
}
