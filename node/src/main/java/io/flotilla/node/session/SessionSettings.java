package io.flotilla.node.session;

import io.flotilla.node.config.DebugAccess;
import io.flotilla.node.resp.RequestLimits;
import io.flotilla.node.session.stats.SlowLog;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Settings for all sessions. Operators can change most of them at run time with CONFIG SET.
 *
 * @param password the password from the node's {@code client.password-file}, one char per byte;
 *     empty if there is none
 * @param maxClients Redis's maxclients
 * @param timeoutSeconds Redis's timeout: closes a connection that has been idle for longer; 0
 *     disables it
 * @param clientMemoryLimit Redis's maxmemory-clients
 * @param outputLimits Redis's client-output-buffer-limit, for each of its client classes
 * @param slowLogMicros Redis's slowlog-log-slower-than; negative disables the slow log
 * @param slowLogLength Redis's slowlog-max-len
 * @param slowLogEntry how much of a command the slow log stores
 * @param largeRequestLog the settings of COMMANDLOG's log of large requests
 * @param largeReplyLog the settings of its log of large replies
 * @param denialLogLength Redis's acllog-max-len
 * @param debugCommand whether DEBUG is allowed
 * @param parkMillis how long a command waits for its shard to have a ready leader (see {@link
 *     ParkedRequests}); from the node's configuration file
 * @param maxTransactionBytes size limit of a MULTI queue, which is one log entry and is therefore
 *     limited like a single request; from the node's configuration file
 */
@RecordBuilder
public record SessionSettings(
    String password,
    int maxClients,
    long timeoutSeconds,
    ClientMemoryLimit clientMemoryLimit,
    Map<ClientType, OutputLimit> outputLimits,
    long slowLogMicros,
    int slowLogLength,
    SlowLog.EntryLimits slowLogEntry,
    SizeLogSettings largeRequestLog,
    SizeLogSettings largeReplyLog,
    int denialLogLength,
    DebugAccess debugCommand,
    long parkMillis,
    long maxTransactionBytes)
    implements SessionSettingsBuilder.With {
  /** Redis's defaults. */
  public static final SessionSettings DEFAULTS =
      new SessionSettings(
          "",
          10_000,
          0,
          ClientMemoryLimit.NONE,
          OutputLimit.DEFAULTS,
          10_000,
          128,
          SlowLog.EntryLimits.DEFAULTS,
          SizeLogSettings.DEFAULTS,
          SizeLogSettings.DEFAULTS,
          128,
          DebugAccess.NO,
          1_500,
          RequestLimits.DEFAULT_MAX_REQUEST_BYTES);

  /** The output buffer limit for clients of this class. */
  public OutputLimit outputLimit(ClientType type) {
    return outputLimits.getOrDefault(type, OutputLimit.NONE);
  }

  long parkNanos() {
    return TimeUnit.MILLISECONDS.toNanos(parkMillis);
  }

  /** Returns a copy with this limit for clients of the given class. */
  public SessionSettings withOutputLimit(ClientType type, OutputLimit limit) {
    Map<ClientType, OutputLimit> changed = new EnumMap<>(outputLimits);
    changed.put(type, limit);
    return withOutputLimits(Collections.unmodifiableMap(changed));
  }
}
