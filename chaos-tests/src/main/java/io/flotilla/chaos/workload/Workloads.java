package io.flotilla.chaos.workload;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;

/** Registry of all workloads. */
public final class Workloads {
  private Workloads() {}

  /** Returns the workload factories by name. Probes are created separately. */
  public static Map<String, BiFunction<String, AtomicInteger, Workload>> all() {
    Map<String, BiFunction<String, AtomicInteger, Workload>> all = new LinkedHashMap<>();
    all.put("append", ListAppendWorkload::new);
    all.put("register", RegisterWorkload::registers);
    all.put("watch", RegisterWorkload::watches);
    all.put("counter", CounterWorkload::new);
    all.put("pipeline", PipelineWorkload::new);
    all.put("set", SetWorkload::new);
    all.put("queue", QueueWorkload::queues);
    all.put("blpop", QueueWorkload::blocking);
    all.put("stream", ExpiringStreamWorkload::new);
    all.put("pop", PopWorkload::new);
    all.put("bank", BankWorkload::new);
    all.put("multi-key", MultiKeyWorkload::new);
    all.put("persist", PersistWorkload::new);
    all.put("lease", LeaseWorkload::new);
    all.put("ttl", ExpiryWorkload::new);
    all.put("script", RegisterWorkload::scripts);
    all.put("function", RegisterWorkload::functions);
    all.put("pinned", PinnedWorkload::new);
    all.put("pubsub", PubSubWorkload::new);
    all.put("search", SearchWorkload::new);
    all.put("import", ImportWorkload::new);
    all.put("backup", BackupWorkload::new);
    all.put("archive", ArchiveWorkload::new);
    all.put("replica", ReplicaWorkload::new);
    all.put("slots", (run, processes) -> new SlotsWorkload(processes));
    all.put("jedis", ClientLibraryWorkload::jedis);
    all.put("lettuce", ClientLibraryWorkload::lettuce);
    return all;
  }
}
