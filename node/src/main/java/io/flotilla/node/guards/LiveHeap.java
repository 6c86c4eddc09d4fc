package io.flotilla.node.guards;

import com.sun.management.GarbageCollectionNotificationInfo;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryPoolMXBean;
import java.lang.management.MemoryType;
import java.lang.management.MemoryUsage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ObjLongConsumer;
import javax.management.ListenerNotFoundException;
import javax.management.Notification;
import javax.management.NotificationEmitter;
import javax.management.NotificationListener;
import javax.management.openmbean.CompositeData;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the heap usage after each garbage collection, the closest estimate of the live heap that
 * a JVM provides without pausing.
 *
 * <p>Usage is summed over the heap's pools. A young collection empties Eden and reports the old
 * generation's usage, including dead objects. A concurrent marking cycle does not collect Eden,
 * which by then is mostly garbage. So, of the pools that a collector does not collect, only the
 * long-lived ones are updated; those are the pools that support a usage threshold. {@code
 * MemoryPoolMXBean.getCollectionUsage} would be simpler, but G1 does not update it for the old
 * generation on ordinary young collections.
 *
 * <p>The listener runs on the JVM's notification thread and must not block.
 */
public final class LiveHeap implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LiveHeap.class);

  /** GC action for a pause within a concurrent cycle, which has not freed anything yet. */
  private static final String PAUSE_WITHIN_CYCLE = "end of GC pause";

  private final ObjLongConsumer<CollectionKind> onCollected;
  private final List<MemoryPoolMXBean> pools =
      ManagementFactory.getMemoryPoolMXBeans().stream()
          .filter(pool -> pool.getType() == MemoryType.HEAP)
          .toList();
  private final Map<String, Long> usedByPool = new ConcurrentHashMap<>();
  private final List<Runnable> unregisterActions = new ArrayList<>();

  /** Starts reporting. */
  public LiveHeap(ObjLongConsumer<CollectionKind> onCollected) {
    this.onCollected = onCollected;
    for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
      if (collector instanceof NotificationEmitter emitter) {
        List<String> collected = List.of(collector.getMemoryPoolNames());
        NotificationListener listener =
            (notification, unused) -> onNotification(notification, collected);
        emitter.addNotificationListener(listener, null, null);
        unregisterActions.add(() -> unregister(emitter, listener));
      }
    }
  }

  private static void unregister(NotificationEmitter emitter, NotificationListener listener) {
    try {
      emitter.removeNotificationListener(listener);
    } catch (ListenerNotFoundException e) {
      log.debug("GC listener was already removed", e);
    }
  }

  private void onNotification(Notification notification, List<String> collected) {
    if (!notification
        .getType()
        .equals(GarbageCollectionNotificationInfo.GARBAGE_COLLECTION_NOTIFICATION)) {
      return;
    }
    GarbageCollectionNotificationInfo info =
        GarbageCollectionNotificationInfo.from((CompositeData) notification.getUserData());
    if (info.getGcAction().equals(PAUSE_WITHIN_CYCLE)) {
      return;
    }
    Map<String, MemoryUsage> after = info.getGcInfo().getMemoryUsageAfterGc();
    long sum = RegionWaste.OF_PROCESS.refresh();
    for (MemoryPoolMXBean pool : pools) {
      MemoryUsage usage = after.get(pool.getName());
      if (usage != null
          && (collected.contains(pool.getName()) || pool.isUsageThresholdSupported())) {
        usedByPool.put(pool.getName(), usage.getUsed());
      }
      sum += usedByPool.getOrDefault(pool.getName(), 0L);
    }
    onCollected.accept(kindOf(info.getGcName(), info.getGcAction(), info.getGcInfo().getId()), sum);
  }

  /** Classifies the collector's collection with this number, counted from 1. */
  static CollectionKind kindOf(String collector, String action, long number) {
    if (action.equals("end of major GC")) {
      return CollectionKind.FULL;
    }
    boolean endsCycle =
        collector.equals(G1Collector.MARKING_BEAN)
            ? number % G1Collector.PAUSES_PER_CYCLE == 1
            : action.equals("end of GC cycle") && !collector.equals("ZGC Minor Cycles");
    return endsCycle ? CollectionKind.CYCLE : CollectionKind.PARTIAL;
  }

  @Override
  public void close() {
    unregisterActions.forEach(Runnable::run);
    unregisterActions.clear();
  }
}
