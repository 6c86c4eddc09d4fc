package io.flotilla.chaos.amplification;

import static java.util.Collections.nCopies;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.flotilla.chaos.amplification.MemoryEpisode.Load;
import io.flotilla.chaos.amplification.MemoryEpisode.Pace;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Mode;
import io.flotilla.testing.amplification.Scale;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The clients of one {@link Load}. A client whose connection ends opens another. */
final class LoadClients implements Closeable {
  /** With three shards or more, each of these hash tags is on its own shard. */
  static final List<String> TAGS = List.of(Case.TAG, "{b}", "{c}");

  private static final int NAME_BYTES = 64;
  private static final int SOCKET_BUFFER_BYTES = 128 << 10;

  /** The requests that all clients of a load pipeline in a second, and their total size. */
  private static final int PIPELINED_REQUESTS = 6000;

  private static final int PIPELINED_BYTES = 128 << 20;

  private static final long LATE_MILLIS = 1000;

  /** Keeps refused and disconnected clients from using all of the host's CPU. */
  private static final long RETRY_MILLIS = 500;

  /** The episode's own keys must stay where they are. */
  private static final Pattern REMOVES_ALL_KEYS = Pattern.compile("(?i)flush|swap");

  private final Load load;
  private final String name;
  private final SmallHeapCluster cluster;
  private final String value;
  private final String eighth;
  private final String library;
  private final AtomicLong uniqueKeys = new AtomicLong();
  private final CountDownLatch stopped = new CountDownLatch(1);
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final Set<DrainingClient> connections = ConcurrentHashMap.newKeySet();
  private final Map<String, Integer> outcomes = Collections.synchronizedMap(new TreeMap<>());
  private final List<List<String>> formRequests = new ArrayList<>();
  private String description;

  /** Prepares a load whose keys have this name, and stores the data that it needs. */
  LoadClients(Load load, String name, SmallHeapCluster cluster, SplittableRandom random) {
    this.load = load;
    this.name = name;
    this.cluster = cluster;
    value = "x".repeat(load.bytes());
    eighth = "x".repeat(load.bytes() / 8);
    library =
        "#!lua name=load\nredis.register_function('f', function() %s end)"
            .formatted(
                "do local f = function() end end ".repeat(Math.min(load.bytes() / 32, 3000)));
    description = load.workload().name();
    List<List<String>> setup = new ArrayList<>();
    for (int tag = 0; tag < TAGS.size(); tag++) {
      setup.addAll(expand(load.workload().setup, tag));
    }
    if (load.workload() == Workload.FORM) {
      setup.addAll(drawForm(random));
    }
    count("setup ", cluster.plain(0).sendOnce(setup).error());
  }

  /** Returns the commands that create the form's data. */
  private List<List<String>> drawForm(SplittableRandom random) {
    Scale scale = new Scale(load.bytes(), 20_000, 1000, 20, 0);
    List<Case> cases =
        CaseGenerator.shardCases(scale).stream()
            .filter(each -> each.trigger().isEmpty())
            .filter(each -> !REMOVES_ALL_KEYS.matcher(each.name()).find())
            .toList();
    Case form = cases.get(random.nextInt(cases.size()));
    Mode mode = List.of(Mode.ALONE, Mode.MULTI, Mode.SCRIPT).get(random.nextInt(3));
    description = form + " (" + mode + ")";
    formRequests.addAll(form.prelude());
    formRequests.addAll(form.requests(mode));
    if (mode == Mode.MULTI) {
      formRequests.add(form.prelude().size(), List.of("MULTI"));
      formRequests.add(List.of("EXEC"));
    }
    return form.datasets().stream().flatMap(each -> each.commands(scale).stream()).toList();
  }

  /** Starts the clients, given the cluster port of the leader of each of {@link #TAGS}. */
  void start(List<InetSocketAddress> leaders) {
    Workload workload = load.workload();
    List<InetSocketAddress> plain = cluster.plainPorts();
    for (int node = 0; node < plain.size() && !workload.counterpart.isEmpty(); node++) {
      int tag = node;
      start(plain.get(node), Pace.PROMPT, List.of(), () -> expand(workload.counterpart, tag));
    }
    for (int client = 0; client < load.clients(); client++) {
      // Of nine consecutive clients, each has another pair of node and shard.
      int tag = formRequests.isEmpty() ? (client + client / plain.size()) % TAGS.size() : 0;
      start(
          load.plain() || workload == Workload.REPLICA
              ? plain.get(client % plain.size())
              : leaders.get(tag),
          load.pace(),
          expand(workload.opening, tag),
          () -> formRequests.isEmpty() ? expand(workload.repeated, tag) : formRequests);
    }
  }

  private void start(
      InetSocketAddress port,
      Pace pace,
      List<List<String>> opening,
      Supplier<List<List<String>>> repeated) {
    threads.execute(() -> {
      do {
        try (DrainingClient client = new DrainingClient(port, SOCKET_BUFFER_BYTES)) {
          connections.add(client);
          try {
            if (isRunningAfter(0)) {
              client.send(opening);
              run(client, pace, repeated);
            }
          } finally {
            connections.remove(client);
          }
        } catch (IOException e) {
          count("", "disconnected");
        }
      } while (isRunningAfter(4 * RETRY_MILLIS));
    });
  }

  private void run(DrainingClient client, Pace pace, Supplier<List<List<String>>> repeated)
      throws IOException {
    List<List<String>> requests = repeated.get();
    if (!requests.isEmpty() && requests.getFirst().getFirst().equals("PSYNC")) {
      client.write(requests); // Any further request would close the link.
      boolean unused = isRunningAfter(Long.MAX_VALUE);
      return;
    }
    if (pace == Pace.PIPELINED || (requests.isEmpty() && pace == Pace.PROMPT)) {
      Thread.startVirtualThread(() -> readAll(client));
    }
    if (requests.isEmpty() && pace == Pace.LATE) {
      while (isRunningAfter(LATE_MILLIS)) {
        count("", client.readNext().error());
      }
    } else if (requests.isEmpty() || pace == Pace.UNFINISHED) {
      client.sendUnfinished(requests);
      boolean unused = isRunningAfter(Long.MAX_VALUE);
    } else if (pace == Pace.PIPELINED || pace == Pace.UNREAD) {
      do {
        int burst = Math.min(PIPELINED_REQUESTS, PIPELINED_BYTES / load.bytes());
        for (int sent = 0; sent < burst; sent += load.clients()) {
          client.write(repeated.get());
        }
      } while (isRunningAfter(LATE_MILLIS));
    } else {
      for (long pauseMillis = 0; isRunningAfter(pauseMillis); ) {
        client.writeWithMarker(repeated.get());
        boolean unused = isRunningAfter(pace == Pace.LATE ? LATE_MILLIS : 0);
        String error = client.readToMarker().error();
        count("", error);
        pauseMillis = error == null ? 0 : RETRY_MILLIS;
      }
    }
  }

  private void readAll(DrainingClient client) {
    try {
      while (true) {
        count("", client.readNext().error());
      }
    } catch (IOException closed) {
      // The writer sees that too.
    }
  }

  private boolean isRunningAfter(long millis) {
    try {
      return !stopped.await(millis, MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private void count(String prefix, @Nullable String error) {
    if (isRunningAfter(0)) {
      outcomes.merge(prefix + (error == null ? "OK" : error.split(" ", 2)[0]), 1, Integer::sum);
    }
  }

  /** See {@link Workload} for the notation. */
  private List<List<String>> expand(String commands, int tag) {
    List<List<String>> all = new ArrayList<>();
    for (String command : commands.isEmpty() ? List.<String>of() : List.of(commands.split("; "))) {
      List<String> words = List.of(command.replaceFirst("^8x ", "").split(" "));
      nCopies(command.startsWith("8x ") ? 8 : 1, words)
          .forEach(each -> all.add(new Request(each, tag)));
    }
    return all;
  }

  /** Creates its arguments as they are sent, because thousands of requests wait at a time. */
  private final class Request extends AbstractList<String> {
    private final List<String> words;
    private final int tag;
    private final int firstName;
    private final int names;

    Request(List<String> words, int tag) {
      this.words = words;
      this.tag = tag;
      firstName = words.indexOf("$names");
      names = firstName < 0 ? 1 : load.bytes() / NAME_BYTES;
    }

    @Override
    public int size() {
      return words.size() + names - 1;
    }

    @Override
    public String get(int index) {
      String word = words.get(index <= firstName ? index : Math.max(firstName, index - names + 1));
      return switch (word) {
        case "$key" -> TAGS.get(tag) + name;
        case "$other" -> TAGS.get((tag + 1) % TAGS.size()) + name;
        case "$new", "$names" -> {
          String key = TAGS.get(tag) + name + ":" + uniqueKeys.incrementAndGet();
          yield key + "-".repeat(NAME_BYTES - key.length());
        }
        case "$long" -> Case.TAG + value;
        case "$value" -> value;
        case "$pattern" -> "~" + value;
        case "$eighth" -> eighth;
        case "$source" -> "return #'" + value + "' + " + uniqueKeys.incrementAndGet();
        case "$library" -> library;
        case "$echo" -> Workload.ECHO_SCRIPT;
        case "$copy" -> Workload.COPY_SCRIPT;
        case "$hold" -> Workload.HOLD_SCRIPT;
        default -> word;
      };
    }
  }

  @Override
  public void close() throws IOException {
    stopped.countDown();
    for (DrainingClient client : connections) {
      client.close();
    }
    threads.shutdownNow(); // ends the attempts to connect
    threads.close();
  }

  /** The workload, and the number of its replies by their error code. */
  @Override
  public String toString() {
    return description + " " + outcomes;
  }
}
