package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.follow.KeyPage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The masters of a source, and one connection to each. After an {@link IOException}, call {@link
 * #disconnect} and {@link #refresh}, because another process may then have the same address.
 *
 * <p>Not thread-safe.
 */
public final class RedisSource implements AutoCloseable {
  private static final int OLDEST_MAJOR_VERSION = 5;
  private static final long UNREACHABLE_OFFSET = 1L << 59;
  private static final String SCAN_COUNT = "2000";
  private static final List<String> DELETIONS =
      List.of("del", "unlink", "hdel", "getdel", "hgetdel", "delex", "delifeq");
  private static final Pattern SELECTED_DATABASE = Pattern.compile(" db=(\\d{1,9}) ");

  /** The client name of a process that follows without a replication link. */
  private static final String SCANNER_NAME = Connector.CLIENT_NAME + "-scan";

  /** A value that changes when a master restarts or fails over, or a slot moves. */
  public record Topology(Set<String> masters, List<@Nullable HostPort> slotOwners) {}

  private final Connector connector;
  private final Map<HostPort, RedisConnection> connections = new HashMap<>();
  private List<ServerInfo> masters = List.of();
  private List<Integer> databases = List.of();
  private @Nullable SlotMap slots;
  private @Nullable SentinelLookup sentinelLookup;
  private HostPort entry;

  public RedisSource(Connector connector) {
    this.connector = connector;
    this.entry = connector.url().address();
  }

  public Connector connector() {
    return connector;
  }

  /** The masters as of the last refresh. */
  public List<ServerInfo> masters() {
    return masters;
  }

  /** The replicas of the masters as of the last refresh. */
  public List<HostPort> replicas() {
    if (slots == null) {
      return masters.getFirst().replicas();
    }
    List<HostPort> replicas = new ArrayList<>(slots.nodes());
    replicas.removeAll(slots.masters());
    return replicas;
  }

  /** The databases that had keys at the last refresh. */
  public List<Integer> databases() {
    return databases;
  }

  public boolean isCluster() {
    return slots != null;
  }

  /** Whether all masters have functions, exact expiration times and the other changes of 7.0. */
  public boolean isRedis7() {
    return masters.stream().allMatch(master -> master.majorVersion() >= 7);
  }

  /** The topology as of the last refresh. */
  public Topology topology() {
    return new Topology(
        masters.stream()
            .map(master -> master.runId() + " " + master.text("master_replid"))
            .collect(Collectors.toSet()),
        slots == null ? new ArrayList<>() : slots.owners());
  }

  /** Why the Sentinels that monitor the source cannot be queried. */
  public Optional<String> sentinelProblem() {
    return Optional.ofNullable(sentinelLookup)
        .map(SentinelLookup::problem)
        .filter(problem -> !problem.isEmpty());
  }

  /** Finds the current masters, and reads their state. */
  public void refresh() throws IOException {
    ServerInfo first = entryServer();
    if (first.majorVersion() < OLDEST_MAJOR_VERSION || first.text("role").isEmpty()) {
      throw new CliException(
          ExitCode.REFUSED,
          "unsupported-source",
          entry
              + " is not a data server of Redis 5 or later. Give the address of the master, not of a proxy; for an older Redis, use `flotilla import`.");
    }
    List<ServerInfo> found = new ArrayList<>();
    for (HostPort address : masterAddresses(first)) {
      ServerInfo server = address.equals(entry) ? first : info(address, "default");
      if (!server.isMaster()) {
        throw new IOException("the source at " + address + " is no longer a master");
      }
      if (server.number("loading") == 1) {
        throw new IOException("the source at " + address + " is loading its data");
      }
      found.add(server);
    }
    if (found.isEmpty()) {
      throw new IOException("the source has no master");
    }
    masters = List.copyOf(found);
    databases =
        found.stream().flatMap(master -> master.databases().stream()).distinct().sorted().toList();
  }

  /**
   * Reads the state of the URL's server, and takes it for the only master even if it is a replica.
   */
  public ServerInfo refreshSingle() throws IOException {
    ServerInfo server = info(entry, "default");
    masters = List.of(server);
    databases = server.databases();
    return server;
  }

  private ServerInfo entryServer() throws IOException {
    if (sentinelLookup == null) {
      sentinelLookup = SentinelLookup.run(connector);
    }
    Sentinels sentinels = sentinelLookup.sentinels();
    if (sentinels == null) {
      return anyServer();
    }
    Sentinels.Master master = sentinels.master();
    // The URL may name a tunnel, or the host in the server's certificate.
    boolean atUrl = master.runId().equals(sentinelLookup.urlRunId());
    entry = atUrl ? connector.url().address() : master.address();
    ServerInfo server = info(entry, "default");
    if (!server.isMaster()) {
      throw new IOException("Sentinel names " + entry + " as the master, but it is a replica");
    }
    return server;
  }

  private ServerInfo anyServer() throws IOException {
    Set<HostPort> candidates = new LinkedHashSet<>(List.of(entry, connector.url().address()));
    candidates.addAll(
        slots == null ? masters.stream().map(ServerInfo::address).toList() : slots.nodes());
    List<IOException> failures = new ArrayList<>();
    for (HostPort candidate : candidates) {
      try {
        ServerInfo server = info(candidate, "default");
        entry = candidate;
        return server;
      } catch (IOException e) {
        disconnect();
        failures.add(e);
      }
    }
    throw failures.getFirst();
  }

  private List<HostPort> masterAddresses(ServerInfo server) throws IOException {
    if (server.number("cluster_enabled") == 1) {
      slots = new SlotMap(entry, connection(entry).call("CLUSTER", "NODES").text());
      return slots.masters();
    }
    slots = null;
    if (server.isMaster()) {
      return List.of(entry);
    }
    HostPort master = new HostPort(server.text("master_host"), (int) server.number("master_port"));
    if (masters.isEmpty()) {
      throw new CliException(
          ExitCode.REFUSED,
          "source-is-replica",
          "The source at " + entry + " is a replica. Follow its master, " + master + ".");
    }
    return List.of(master);
  }

  public ServerInfo info(HostPort address, String section) throws IOException {
    return ServerInfo.parse(address, connection(address).call("INFO", section).text());
  }

  /**
   * Returns the names of the commands that the masters have run since their counters were reset.
   */
  public Set<String> usedCommands() throws IOException {
    Set<String> names = new TreeSet<>();
    for (ServerInfo master : masters) {
      ServerInfo stats = info(master.address(), "commandstats");
      stats.fields().keySet().stream()
          .filter(field -> stats.counter(field, "calls") > 0)
          .forEach(
              field -> names.add(field.replaceFirst("^cmdstat_", "").toLowerCase(Locale.ROOT)));
    }
    return names;
  }

  /** Counts the deletions that clients have requested. In the stream they look like expirations. */
  public long deletionCalls() throws IOException {
    long calls = 0;
    for (ServerInfo master : masters) {
      ServerInfo stats = info(master.address(), "commandstats");
      calls +=
          DELETIONS.stream().mapToLong(name -> stats.counter("cmdstat_" + name, "calls")).sum();
    }
    return calls;
  }

  /** Returns the databases that other clients have selected; empty if CLIENT LIST is refused. */
  public Set<Integer> selectedDatabases() throws IOException {
    Set<Integer> selected = new TreeSet<>();
    for (ServerInfo master : masters) {
      connection(master.address())
          .tryCall("CLIENT", "LIST", "TYPE", "normal")
          .text()
          .lines()
          .filter(client -> !client.contains(" name=" + Connector.CLIENT_NAME))
          .flatMap(client -> SELECTED_DATABASE.matcher(client).results())
          .forEach(database -> selected.add(Integer.valueOf(database.group(1))));
    }
    return selected;
  }

  /** Tests whether a master of the last refresh accepts writes. */
  public WriteProbe probeWrite(HostPort master) throws IOException {
    if (slots != null && !slots.owners().contains(master)) {
      return new WriteProbe(WriteProbe.Outcome.REFUSES, "it has no slots");
    }
    String key = WriteProbe.KEY;
    for (int i = 0; slots != null && !master.equals(slots.owners().get(slotOf(key))); i++) {
      key = WriteProbe.KEY + i;
    }
    return WriteProbe.run(connection(master), key);
  }

  private static int slotOf(String key) {
    return SlotMap.slot(ByteString.copyFromUtf8(key));
  }

  /**
   * Gives a Flotilla master the offset at which this stream has every acknowledged write. Its INFO
   * cannot, because each stream has its own offsets. A stream that has ended never reaches it.
   */
  public void readStreamOffset(String replicationId) throws IOException {
    ServerInfo master = masters.getFirst();
    RedisConnection connection = connection(master.address());
    RedisReply reply = connection.tryCall("REPLCONF", "STREAM-OFFSET", replicationId);
    long offset = -1; // The other shards' changes are copied while one is unavailable.
    if (!reply.isTemporaryError()) {
      connection.check(reply, "REPLCONF");
      offset = reply.number();
    }
    masters = List.of(master.withReplicationOffset(offset < 0 ? UNREACHABLE_OFFSET : offset));
  }

  /** Makes this process visible to {@link #isFollowed} although it is not a replica. */
  public void announceScanner() throws IOException {
    connection(masters.getFirst().address()).tryCall("CLIENT", "SETNAME", SCANNER_NAME);
  }

  /** Whether a master lists a {@code flotilla follow} that replicates or scans. */
  public boolean isFollowed() throws IOException {
    for (ServerInfo master : masters) {
      RedisReply replicas =
          connection(master.address()).tryCall("CLIENT", "LIST", "TYPE", "replica");
      RedisReply clients = connection(master.address()).tryCall("CLIENT", "LIST", "TYPE", "normal");
      if (replicas.text().contains(" name=" + Connector.CLIENT_NAME + " ")
          || clients.text().contains(" name=" + SCANNER_NAME + " ")) {
        return true;
      }
    }
    return false;
  }

  /** Returns the distinct replies of the masters to FUNCTION DUMP. Requires Redis 7. */
  public Set<ByteString> libraries() throws IOException {
    Set<ByteString> payloads = new LinkedHashSet<>();
    for (ServerInfo master : masters) {
      payloads.add(connection(master.address()).call("FUNCTION", "DUMP").bytes());
    }
    return payloads;
  }

  /** Returns a page of a master's keys. The first and the last cursor are empty. */
  public KeyPage scan(ServerInfo master, int database, String cursor) throws IOException {
    RedisConnection connection = connection(master.address());
    connection.select(database);
    RedisReply reply =
        connection.call("SCAN", cursor.isEmpty() ? "0" : cursor, "COUNT", SCAN_COUNT);
    String next = reply.at(0).text();
    KeyPage.Builder page = KeyPage.newBuilder().setCursor(next.equals("0") ? "" : next);
    for (RedisReply name : reply.at(1).elements()) {
      if (name.type() == RedisReply.Type.SKIPPED) {
        throw new CliException(
            ExitCode.REFUSED,
            "key-too-long",
            "The source has a key whose name has "
                + name.text()
                + " bytes, but the limit is "
                + RedisConnection.MAX_STRING_BYTES
                + ". Rename or delete it.");
      }
      page.addNames(name.bytes());
    }
    return page.build();
  }

  HostPort owner(ByteString key) throws IOException {
    return slots == null ? masters.getFirst().address() : slots.owner(key);
  }

  HostPort redirection(String error, HostPort replier) throws IOException {
    if (slots == null) {
      throw RespReader.malformed();
    }
    return slots.redirection(error, replier);
  }

  /** Returns the shared connection to a server. */
  public RedisConnection connection(HostPort address) throws IOException {
    RedisConnection connection = connections.get(address);
    if (connection == null) {
      connection = connector.open(address);
      connections.put(address, connection);
    }
    return connection;
  }

  /** Closes all connections. Later calls open new ones. */
  public void disconnect() {
    connections.values().forEach(RedisConnection::close);
    connections.clear();
    Optional.ofNullable(sentinelLookup)
        .map(SentinelLookup::sentinels)
        .ifPresent(Sentinels::disconnect);
  }

  @Override
  public void close() {
    disconnect();
  }
}
