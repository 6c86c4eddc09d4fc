package io.flotilla.node.commands;

import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * INFO fields for mechanisms that Flotilla lacks: forks, defragmentation, lazy freeing, replication
 * backlogs and I/O threads. They report the values of a Redis that never used the mechanism,
 * because dashboards show a missing field as a failure.
 */
final class ConstantInfoFields {
  /** Fields by section; a field without a value is 0. */
  private static final Map<String, String> FIELDS =
      Map.of(
          "memory",
              """
              used_memory_lua used_memory_lua_human:0B used_memory_vm_eval used_memory_vm_functions
              used_memory_vm_total used_memory_vm_total_human:0B mem_not_counted_for_evict
              mem_replication_backlog mem_total_replication_buffers mem_clients_slaves mem_aof_buffer
              active_defrag_running lazyfree_pending_objects lazyfreed_objects allocator_muzzy
              mem_replica_full_sync_buffer mem_overhead_db_hashtable_rehashing
              """,
          "persistence",
              """
              async_loading current_cow_peak current_cow_size current_cow_size_age current_fork_perc:0.00
              current_save_keys_processed current_save_keys_total
              rdb_last_cow_size rdb_last_load_keys_expired rdb_last_load_keys_loaded
              aof_rewrite_scheduled aof_last_cow_size aof_pending_rewrite aof_buffer_length
              aof_pending_bio_fsync aof_delayed_fsync module_fork_in_progress module_fork_last_cow_size
              """,
          "stats",
              """
              expired_stale_perc:0.00
              expired_time_cap_reached_count latest_fork_usec total_forks migrate_cached_sockets
              slave_expires_tracked_keys active_defrag_hits active_defrag_misses active_defrag_key_hits
              active_defrag_key_misses total_active_defrag_time current_active_defrag_time
              unexpected_error_replies dump_payload_sanitizations io_threaded_reads_processed
              io_threaded_writes_processed reply_buffer_shrinks reply_buffer_expands
              io_threaded_total_prefetch_batches io_threaded_total_prefetch_entries
              acl_access_denied_tls_cert
              """,
          "replication",
              """
              master_replid2:0000000000000000000000000000000000000000 second_repl_offset:-1
              repl_backlog_active repl_backlog_size repl_backlog_first_byte_offset repl_backlog_histlen
              """);

  private static final Map<String, String> LINES =
      FIELDS.entrySet().stream()
          .collect(Collectors.toMap(Map.Entry::getKey, each -> lines(each.getValue())));

  private ConstantInfoFields() {}

  private static String lines(String fields) {
    return Arrays.stream(fields.strip().split("\\s+"))
        .map(field -> field + (field.contains(":") ? "" : ":0") + "\r\n")
        .collect(Collectors.joining());
  }

  /** Returns the lines to append to a section. */
  static String of(String section) {
    return LINES.getOrDefault(section, "");
  }
}
