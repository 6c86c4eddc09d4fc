package io.flotilla.chaos.workload;

import io.flotilla.chaos.check.GrowingSet;
import io.flotilla.chaos.check.GrowingSet.Members;
import io.flotilla.chaos.check.SetDurability;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.witness.RecordedRequest;
import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisSetCommands;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Like {@link SetWorkload}, but through a real client library that follows redirects and retries
 * commands. An add may therefore run twice, so its reply is ignored. An acknowledged element must
 * still be in every later read, and an exception makes the operation indeterminate. At plain ports
 * the libraries' standalone clients are used, and each stays with one node.
 */
public final class ClientLibraryWorkload implements Workload {
  private static final int ACTIVE_KEYS = 2;
  private static final int USES_PER_KEY = 150;
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** Lettuce logs every failed connection attempt, and those are constant during a chaos run. */
  private static final Logger LETTUCE = Logger.getLogger("io.lettuce");

  static {
    LETTUCE.setLevel(Level.OFF);
  }

  /** A client library. */
  interface Library extends AutoCloseable {
    long add(String key, String member);

    Set<String> members(String key);

    @Override
    void close();
  }

  /** Creates a client; fails if no node responds. */
  interface Connector {
    Library connect(ClientWorker worker);
  }

  private final String name;
  private final Connector connector;
  private final RotatingKeys keys;
  private final AtomicLong values = new AtomicLong();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final Map<Integer, Library> open = new ConcurrentHashMap<>();
  private final History<GrowingSet.Action, Members> history;

  private ClientLibraryWorkload(
      String name, Connector connector, String run, AtomicInteger processes) {
    this.name = name;
    this.connector = connector;
    this.keys = new RotatingKeys(run + ":" + name, ACTIVE_KEYS, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  /** Creates the workload for Jedis. */
  public static ClientLibraryWorkload jedis(String run, AtomicInteger processes) {
    return new ClientLibraryWorkload("jedis", JedisLibrary::connect, run, processes);
  }

  /** Creates the workload for Lettuce. */
  public static ClientLibraryWorkload lettuce(String run, AtomicInteger processes) {
    return new ClientLibraryWorkload("lettuce", LettuceLibrary::connect, run, processes);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String key = keys.next(random);
    used.add(key);
    if (random.nextInt(4) == 0) {
      read(worker, key);
    } else {
      add(worker, key, values.incrementAndGet());
    }
  }

  private void add(ClientWorker worker, String key, long element) {
    String member = Long.toString(element);
    worker.perform(
        history,
        new GrowingSet.Add(key, element),
        () ->
            send(
                worker,
                List.of("SADD", key, member),
                library -> new RespValue.Number(library.add(key, member))),
        reply -> Members.of(element));
  }

  private Completion<Members> read(ClientWorker worker, String key) {
    return worker.perform(
        history,
        new GrowingSet.Read(key),
        () ->
            send(
                worker,
                List.of("SMEMBERS", key),
                library -> {
                  List<RespValue> members = new ArrayList<>();
                  library.members(key).forEach(m -> members.add(new RespValue.Bulk(m)));
                  return new RespValue.Array(members);
                }),
        reply ->
            Members.of(
                RespValue.elements(reply).stream()
                    .map(RespValue::text)
                    .mapToLong(Long::parseLong)
                    .toArray()));
  }

  private interface LibraryCall {
    RespValue run(Library library);
  }

  private Completion<RespValue> send(ClientWorker worker, List<String> command, LibraryCall call) {
    long invoked = System.nanoTime();
    Completion<RespValue> completion;
    try {
      Library library = open.get(worker.number());
      if (library == null) {
        library = connector.connect(worker);
        open.put(worker.number(), library);
      }
      completion = new Completion.Ok<>(call.run(library));
    } catch (JedisException | RedisException e) {
      completion = new Completion.Info<>(String.valueOf(e.getMessage()));
    }
    worker
        .client()
        .transcript()
        .add(
            RecordedRequest.of(
                List.of(command), false, completion, true, invoked, System.nanoTime()));
    return completion;
  }

  @Override
  public boolean finish(ClientWorker worker) {
    boolean all =
        used.stream()
            .allMatch(
                key -> Retries.untilOk((Supplier<Completion<Members>>) () -> read(worker, key)));
    open.values().forEach(Library::close);
    return all;
  }

  @Override
  public List<String> check() {
    return SetDurability.check(operations());
  }

  @Override
  public List<Operation<GrowingSet.Action, Members>> operations() {
    return history.operations();
  }

  private static InetSocketAddress ownNode(ClientWorker worker) {
    List<InetSocketAddress> nodes = worker.client().nodes();
    return nodes.get(worker.number() % nodes.size());
  }

  private record JedisLibrary(UnifiedJedis client) implements Library {
    static Library connect(ClientWorker worker) {
      DefaultJedisClientConfig.Builder config =
          DefaultJedisClientConfig.builder()
              .socketTimeoutMillis(Math.toIntExact(TIMEOUT.toMillis()))
              .connectionTimeoutMillis(Math.toIntExact(TIMEOUT.toMillis()));
      OptionalInt database = worker.client().plainDatabase();
      if (database.isPresent()) {
        return new JedisLibrary(
            redis.clients.jedis.RedisClient.builder()
                .hostAndPort(hostAndPort(ownNode(worker)))
                .clientConfig(config.database(database.getAsInt()).build())
                .build());
      }
      return new JedisLibrary(
          redis.clients.jedis.RedisClusterClient.builder()
              .nodes(
                  worker.client().nodes().stream()
                      .map(JedisLibrary::hostAndPort)
                      .collect(Collectors.toSet()))
              .clientConfig(config.build())
              .build());
    }

    private static HostAndPort hostAndPort(InetSocketAddress node) {
      return new HostAndPort(node.getHostString(), node.getPort());
    }

    @Override
    public long add(String key, String member) {
      return client.sadd(key, member);
    }

    @Override
    public Set<String> members(String key) {
      return client.smembers(key);
    }

    @Override
    public void close() {
      client.close();
    }
  }

  private record LettuceLibrary(
      AbstractRedisClient client, RedisSetCommands<String, String> commands) implements Library {
    static Library connect(ClientWorker worker) {
      OptionalInt database = worker.client().plainDatabase();
      if (database.isPresent()) {
        io.lettuce.core.RedisClient client =
            io.lettuce.core.RedisClient.create(
                uri(ownNode(worker)).withDatabase(database.getAsInt()).build());
        return open(client, () -> client.connect().sync());
      }
      io.lettuce.core.cluster.RedisClusterClient client =
          io.lettuce.core.cluster.RedisClusterClient.create(
              worker.client().nodes().stream().map(node -> uri(node).build()).toList());
      client.setOptions(
          ClusterClientOptions.builder()
              .topologyRefreshOptions(
                  ClusterTopologyRefreshOptions.builder()
                      .adaptiveRefreshTriggersTimeout(Duration.ofMillis(500))
                      .enablePeriodicRefresh(Duration.ofSeconds(2))
                      .build())
              .build());
      return open(client, () -> client.connect().sync());
    }

    private static RedisURI.Builder uri(InetSocketAddress node) {
      return RedisURI.builder()
          .withHost(node.getHostString())
          .withPort(node.getPort())
          .withTimeout(TIMEOUT);
    }

    private static Library open(
        AbstractRedisClient client, Supplier<RedisSetCommands<String, String>> connect) {
      try {
        return new LettuceLibrary(client, connect.get());
      } catch (RedisException e) {
        client.shutdown(Duration.ZERO, TIMEOUT);
        throw e;
      }
    }

    @Override
    public long add(String key, String member) {
      return commands.sadd(key, member);
    }

    @Override
    public Set<String> members(String key) {
      return commands.smembers(key);
    }

    @Override
    public void close() {
      client.shutdown(Duration.ZERO, TIMEOUT);
    }
  }
}
