package io.flotilla.node.commands;

import static io.flotilla.node.commands.InfoText.field;

import io.flotilla.node.resp.SocketTransport;
import java.util.Locale;

/** The INFO fields that describe the process, which are the same at all of its ports. */
final class ProcessInfo {
  private ProcessInfo() {}

  static void server(NodeInfo nodeInfo, long nowMillis, StringBuilder out) {
    long uptime = Math.max(0, nowMillis - nodeInfo.startedMillis()) / 1000;
    field(out, "flotilla_version", nodeInfo.version());
    field(out, "flotilla_commit", System.getProperty("flotilla.commit", "")); // set by the launcher
    field(out, "redis_git_sha1", "00000000");
    field(out, "redis_git_dirty", 0);
    field(out, "redis_build_id", "flotilla");
    field(
        out,
        "os",
        String.join(
            " ",
            System.getProperty("os.name"),
            System.getProperty("os.version"),
            System.getProperty("os.arch")));
    field(out, "arch_bits", 64);
    field(out, "monotonic_clock", "System.nanoTime");
    field(out, "multiplexing_api", SocketTransport.preferred().name().toLowerCase(Locale.ROOT));
    field(out, "java_version", Runtime.version());
    field(out, "process_id", ProcessHandle.current().pid());
    field(out, "process_supervised", "no");
    field(out, "run_id", nodeInfo.self().hex());
    field(out, "server_time_usec", nowMillis * 1000);
    field(out, "uptime_in_seconds", uptime);
    field(out, "uptime_in_days", uptime / 86_400);
    field(out, "hz", 10);
    field(out, "configured_hz", 10);
    field(out, "executable", "flotilla");
    field(out, "config_file", nodeInfo.configFile());
    field(out, "io_threads_active", 0);
  }

  static void cpu(ProcessUsage usage, StringBuilder out) {
    field(out, "used_cpu_sys", String.format(Locale.ROOT, "%.6f", usage.systemSeconds()));
    field(out, "used_cpu_user", String.format(Locale.ROOT, "%.6f", usage.userSeconds()));
    field(out, "used_cpu_sys_children", "0.000000");
    field(out, "used_cpu_user_children", "0.000000");
  }
}
