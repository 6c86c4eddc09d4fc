package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisConnection;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.RedisUrl;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.follow.OriginalSettings;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Makes the source refuse writes, by requiring more replicas than it has, and undoes that. CLIENT
 * PAUSE would only delay writes: they would run at the source after the cut-over.
 *
 * <p>Each cut-over requires its own random number of replicas and undoes only that, so an outdated
 * process or checkpoint leaves a later cut-over in force, even while Flotilla is unreachable.
 *
 * <p>Invariant: the checkpoint has a server's original settings before they change, so that the
 * next run can restore them after a SIGKILL. Of {@link #commit} and {@link #abort}, only the first
 * has an effect. Thread-safe: a timer and a shutdown hook can abort.
 */
final class WriteRefusal {
  static final String MIN_REPLICAS = "min-replicas-to-write";

  static final String UNSTOPPABLE =
      "A cut-over can stop the writes of a Flotilla cluster only at a plain port, from feature level 7. Otherwise stop all writers yourself and pass --writes-stopped.";

  /** Redis ignores the other setting while this one is 0. */
  private static final String MAX_LAG = "min-replicas-max-lag";

  private static final String IMPOSSIBLE_REPLICAS = "10000";
  private static final String DEFAULT_MAX_LAG = "10";
  private static final String SUPERSEDED =
      "Another cut-over has made the source refuse writes. See `flotilla status`.";
  private static final Duration RESTORE_TIMEOUT = Duration.ofSeconds(10);

  private final Connector connector;
  private final CheckpointFile checkpoint;
  private final FollowProgress progress;
  private final String id = String.valueOf(new SecureRandom().nextInt(10_000, 100_000));
  private boolean aborted;
  private boolean superseded;

  /** The master whose CONFIG SET has no reply yet, and so may take effect after an abort. */
  private @Nullable OriginalSettings unconfirmed;

  WriteRefusal(Connector connector, CheckpointFile checkpoint, FollowProgress progress) {
    this.connector = connector;
    this.checkpoint = checkpoint;
    this.progress = progress;
  }

  /** Up to 0.4.0, Flotilla accepts the setting and ignores it. */
  static boolean isUnstoppable(ServerInfo master) {
    return master.isFlotilla() && !master.isFollowableFlotilla();
  }

  /** The number of replicas that this cut-over requires. */
  String value() {
    return IMPOSSIBLE_REPLICAS + id;
  }

  static boolean isInForce(RedisConnection master) throws IOException {
    return isRefusal(master.setting(MIN_REPLICAS));
  }

  static boolean isRefusal(@Nullable String replicas) {
    return replicas != null && replicas.matches(IMPOSSIBLE_REPLICAS + "(\\d{5})?");
  }

  /** Throws if a cut-over had stopped writes by the source's last refresh. */
  static void requireAbsent(RedisSource source) throws IOException {
    for (ServerInfo master : source.masters()) {
      // INFO has this field only while the master requires replicas.
      if (master.fields().containsKey("min_slaves_good_slaves")
          && isInForce(source.connection(master.address()))) {
        throw new CliException(
            ExitCode.REFUSED,
            "already-cut-over",
            "A cut-over has made the source at "
                + master.address()
                + " refuse writes, so this or another cluster may have newer data. Reset min-replicas-to-write at the source only if no client has switched to either.");
      }
    }
  }

  /** Returns a sentence for a repeated cut-over, unless every master still has its refusal. */
  static String warningIfAbsent(RedisSource source) {
    try {
      source.refresh();
      for (ServerInfo master : source.masters()) {
        if (!isInForce(source.connection(master.address()))) {
          return " But the source does not refuse writes: if clients use it, it has writes that Flotilla lacks.";
        }
      }
      return "";
    } catch (IOException | CliException e) {
      return " Whether the source still refuses writes is unknown.";
    }
  }

  /** Returns the masters' settings, and checks that this user may change them. */
  static List<OriginalSettings> readSettings(RedisSource source) throws IOException {
    List<OriginalSettings> all = new ArrayList<>();
    for (ServerInfo master : source.masters()) {
      if (isUnstoppable(master)) {
        throw new CliException(ExitCode.REFUSED, "source-refused", UNSTOPPABLE);
      }
      all.add(readSettings(master.address(), source.connection(master.address())));
    }
    return all;
  }

  static OriginalSettings readSettings(HostPort address, RedisConnection connection)
      throws IOException {
    String replicas = connection.setting(MIN_REPLICAS);
    String lag = connection.setting(MAX_LAG);
    if (replicas == null
        || lag == null
        || connection.tryCall("CONFIG", "SET", MAX_LAG, lag).isError()) {
      throw new CliException(
          ExitCode.REFUSED,
          "source-refused",
          "The source at "
              + address
              + " refused CONFIG, which the cut-over needs to stop writes. Allow CONFIG GET and CONFIG SET for this user, or stop all writers yourself and pass --writes-stopped.");
    }
    return OriginalSettings.newBuilder()
        .setAddress(address.toString())
        // A replica still has the refusal if an earlier cut-over was undone only at its master.
        .setMinReplicasToWrite(isRefusal(replicas) ? "0" : replicas)
        .setMinReplicasMaxLag(lag)
        .build();
  }

  /** Makes one master or replica refuse writes, unless the cut-over has been aborted. */
  void begin(OriginalSettings original, RedisSource source) throws IOException {
    OriginalSettings master = original.toBuilder().setRefusalId(id).build();
    HostPort address = HostPort.parse(master.getAddress());
    RedisConnection connection = source.connection(address);
    if (source.masters().stream().anyMatch(each -> each.address().equals(address))
        && isInForce(connection)) {
      throw new CliException(ExitCode.PARTIALLY_APPLIED, "already-cut-over", SUPERSEDED);
    }
    String lag = master.getMinReplicasMaxLag();
    synchronized (this) {
      if (aborted) {
        return;
      }
      checkpoint.update(state -> state.addRefusing(master));
      unconfirmed = master;
      connection.sendNow("CONFIG", "SET", MIN_REPLICAS, value());
      connection.sendNow("CONFIG", "SET", MAX_LAG, lag.equals("0") ? DEFAULT_MAX_LAG : lag);
    }
    // A master that does not reply must not delay an abort.
    connection.awaitSuccess("CONFIG");
    connection.awaitSuccess("CONFIG");
    synchronized (this) {
      unconfirmed = null;
    }
  }

  /** Makes the refusal permanent. Returns false if it has been aborted. */
  synchronized boolean commit() {
    if (!aborted) {
      checkpoint.update(state -> state.setCutOver(true));
    }
    return !aborted;
  }

  /** Restores the settings in the checkpoint, unless the cut-over is complete. Can be repeated. */
  synchronized void abort() {
    aborted = true;
    List<OriginalSettings> left = new ArrayList<>(checkpoint.get().getRefusingList());
    if (left.isEmpty() || checkpoint.get().getCutOver()) {
      return;
    }
    Stopwatch trying = new Stopwatch();
    left.removeIf(this::restore);
    while (!left.isEmpty() && !trying.exceeds(RESTORE_TIMEOUT)) {
      Pause.of(Pause.RETRY);
      left.removeIf(this::restore);
    }
    if (unconfirmed != null && !left.contains(unconfirmed)) {
      left.add(unconfirmed);
    }
    progress.event(
        left.isEmpty()
            ? "The cut-over did not complete. "
                + (superseded ? SUPERSEDED : "The source accepts writes again.")
            : "Warning: the source may still refuse writes. Run `flotilla follow` again, or:\n  "
                + String.join("\n  ", undoCommands(left, connector.url())));
    checkpoint.update(state -> state.clearRefusing().addAllRefusing(left));
  }

  private boolean restore(OriginalSettings master) {
    try (RedisConnection connection = connector.open(HostPort.parse(master.getAddress()))) {
      // Any other value was set by an operator, a restart or another cut-over.
      String replicas = connection.call("CONFIG", "GET", MIN_REPLICAS).at(1).text();
      if (replicas.equals(IMPOSSIBLE_REPLICAS + master.getRefusalId())) {
        connection.call("CONFIG", "SET", MAX_LAG, master.getMinReplicasMaxLag());
        connection.call("CONFIG", "SET", MIN_REPLICAS, master.getMinReplicasToWrite());
      } else if (isRefusal(replicas) && !isRecorded(replicas)) {
        superseded = true;
      }
      return true;
    } catch (IOException | CliException e) {
      progress.failed(String.valueOf(e.getMessage()));
      return false;
    }
  }

  private boolean isRecorded(String replicas) {
    return checkpoint.get().getRefusingList().stream()
        .anyMatch(server -> replicas.equals(IMPOSSIBLE_REPLICAS + server.getRefusalId()));
  }

  /** Returns the shell commands that restore these settings. */
  static List<String> undoCommands(List<OriginalSettings> masters, RedisUrl url) {
    List<String> commands = new ArrayList<>();
    for (OriginalSettings master : masters) {
      HostPort address = HostPort.parse(master.getAddress());
      String set =
          "redis-cli -h "
              + address.host()
              + " -p "
              + address.port()
              + (url.tls() ? " --tls" : "")
              + (url.user().isEmpty() ? "" : " --user " + url.user())
              + (url.password().isEmpty() ? "" : " --askpass")
              + " CONFIG SET ";
      commands.add(set + MIN_REPLICAS + " " + master.getMinReplicasToWrite());
      if (master.getMinReplicasMaxLag().equals("0")) {
        commands.add(set + MAX_LAG + " 0");
      }
    }
    return commands;
  }
}
