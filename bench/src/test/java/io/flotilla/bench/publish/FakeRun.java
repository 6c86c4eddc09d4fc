package io.flotilla.bench.publish;

import java.util.List;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** A complete run in the format of {@code bin/bench all}, in which nearly every result is 2. */
final class FakeRun {
  private static final String FLAGS =
      "rounds,seconds per measurement,seconds of warm-up,seconds of warm-up of each row,kills,"
          + "writers,freezes,samples,maxmemory,keys,value bytes,clients,pipeline,slots,small keys,"
          + "members,large keys,transfers,replicas per Redis master";

  private final ObjectNode root = JsonNodeFactory.instance.objectNode();

  private FakeRun() {}

  static ObjectNode json() {
    FakeRun run = new FakeRun();
    ObjectNode machine = run.root.putObject("machine");
    words("memory system disk java redis flotilla commit")
        .forEach(name -> machine.put(name, "fake"));
    machine.put("time", "2000-01-02T03:04:05Z").put("processor", "Fake CPU, 2 in use");
    run.addLoads();
    run.addServers();
    run.addSingleResults();
    return run.root;
  }

  private void addLoads() {
    for (String load :
        List.of(
            "SET c=50 P=1",
            "SET c=50 P=16",
            "SET c=50 P=64",
            "GET c=50 P=1",
            "GET c=50 P=16",
            "MIXED c=50 P=16",
            "SET c=1 P=1",
            "GET c=1 P=1")) {
      for (String target : words("flotilla-1 flotilla-3")) {
        add("table", "p50_millis")
            .put("target", target)
            .put("load", load)
            .put("per_second", 10_000);
        for (String peer : words("redis-aof redis-memory redis-cluster")) {
          add("table", "value").put("target", target).put("load", load).put("against", peer);
        }
        for (String goal : List.of("must", "p50 at most")) {
          add("table", "bound")
              .put("target", target)
              .put("load", load)
              .put("goal", goal)
              .put("met", target.equals("flotilla-1"));
        }
      }
      for (String target : words("flotilla-1 redis-aof")) {
        add("tls", "per_second tls_per_second").put("target", target).put("load", load);
      }
      add("growth", "keys per_second").put("load", load);
    }
    for (String pipeline : words("1 16")) {
      for (String kind : words("lpush lrange_100 hset sadd spop zadd xadd mset")) {
        add("families", "per_second value")
            .put("target", "flotilla-1")
            .put("load", kind + " c=50 P=" + pipeline);
      }
      add("scripts", "P=" + pipeline + "_evalsha_", "per_second over_redis over_set")
          .put("target", "flotilla-1");
    }
    for (String target : words("flotilla-3 flotilla-16")) {
      for (String load : words("set_pipeline_1_ set_pipeline_16_ get_pipeline_1_")) {
        add("shards", load, "per_second redis_per_second of_redis_cluster").put("target", target);
        add("shards", load, "cpu_micros redis_cpu_micros").put("target", target);
      }
    }
  }

  private void addServers() {
    for (String target : words("flotilla-1 redis-aof redis-cluster")) {
      add(
              "waiting",
              "queue_jobs_per_second publish_P1_per_second publish_P16_per_second last_of_1000_subscribers_p99_millis crowd_more_resident_megabytes")
          .put("target", target);
      add("replica-lag", "shown_after_median_millis").put("target", target);
      for (String size : words("100 512")) {
        add("large", "set_N_seconds get_N_seconds after_N_resident_mebibytes".replace("N", size))
            .put("target", target);
      }
      for (String policy : words("lru lfu random")) {
        add("cache", "allkeys-" + policy + "_", "hit_percent keys_held reads_over_redis")
            .put("target", target);
      }
    }
    for (String shards : words("1 3 16 64")) {
      add("large", "empty_resident_mebibytes").put("target", "flotilla-" + shards);
    }
    for (String target : words("flotilla-3 redis-cluster")) {
      for (String move :
          words(
              "small_keys_move_1 small_keys_move_2 small_keys_move_3 small_keys_move_4 hot_sorted_set_there hot_sorted_set_back large_keys")) {
        add("moves", move + "_", "seconds blocked_p99_millis throughput_ratio errors")
            .put("target", target);
      }
    }
  }

  private void addSingleResults() {
    add("failover", "median_seconds worst_seconds");
    add(
        "elections",
        "elections_while_overloaded silent_leader_median_seconds silent_leader_worst_seconds");
    add("start", "median_empty_seconds median_again_seconds");
    add("idle", "all_cpu_percent largest_resident_mebibytes");
    for (String size : words("64 1000 4000 10000 30000 100000 1000000")) {
      add("values", size + "_bytes_", "of_redis of_redis_with_wait written_per_byte");
    }
    add(
        "values",
        "first_seconds_of_warm until_nearly_warm_seconds first_seconds_after_failover_of_warm");
    add(
        "growth",
        "keys largest_resident_mebibytes p99_millis_without_snapshots p99_millis_with_snapshots");
    add("scripts", "step_nanos stall_millis").put("target", "worst");
    add("lua", "ours_millis redis_millis").put("script", "additions");
    add(
        "backup",
        "megabytes backup_seconds restore_seconds restore_megabytes_per_second load_seconds");
    add("backup", "set_in_peace_", "per_second p99_millis");
    add("backup", "set_meanwhile_", "per_second p99_millis worst_round_p99_millis");
    for (String server : words("redis_ flotilla_")) {
      add(
              "memory",
              server,
              "grown_bytes_per_element live_bytes_per_element resident_bytes_per_element resident_bytes_before")
          .put("data", "strings");
    }
    add("memory", "grown_ratio live_to_used_ratio").put("data", "strings");
    add("memory", "flotilla_default_grown_bytes_per_element default_grown_ratio")
        .put("data", "strings");
    add("nodes", "transfer_", "gap_median_millis gap_worst_millis errors");
    add(
        "nodes",
        "add_",
        "megabytes foretold_megabytes seconds foretold_seconds throughput_ratio errors");
    add("nodes", "rebuild_seconds_beyond_the_setting");
    add("longest", "elements longest_millis").put("structure", "hash");
  }

  private ObjectNode add(String benchmark, String fields) {
    return add(benchmark, "", fields);
  }

  /** Adds a row with these space-separated fields, and the benchmark's entry if it is new. */
  private ObjectNode add(String benchmark, String prefix, String fields) {
    ObjectNode entry = root.withObjectProperty("benchmarks").withObjectProperty(benchmark);
    entry.put("stolen_percent", 0.5).putArray("arguments").add(benchmark);
    for (String flag : FLAGS.split(",", -1)) {
      entry.withObjectProperty("flags").put(flag, "7.0");
    }
    ObjectNode row = entry.withArrayProperty("rows").addObject();
    words(fields).forEach(field -> row.put(prefix + field, 2));
    return row;
  }

  private static List<String> words(String text) {
    return List.of(text.split(" ", -1));
  }
}
