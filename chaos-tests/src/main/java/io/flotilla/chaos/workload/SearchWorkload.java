package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.check.Register;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Search workload: registers are hashes that are read only through FT.SEARCH, and must be
 * linearizable. Every search for a constant set of documents must list each exactly once, although
 * they are rewritten and their slots move. Across shards, SCAN must find them all too, and searches
 * and KEYS must list each of the {@link RenamedDocuments} once.
 */
public final class SearchWorkload implements CrossShardWorkload {
  /** Enough for a move of a hundred slots to include some. */
  private static final int CONSTANT_DOCUMENTS = 500;

  private static final int ACTIVE_KEYS = 4;
  private static final int USES_PER_KEY = 120;
  private static final long ABSENT = 0;
  private static final String CONSTANT_TAG = "constant";
  private static final String LISTING = "list the constant documents";

  /** The only temporary error without a code. */
  private static final RespValue.Failure TIMEOUT =
      new RespValue.Failure("Timeout limit was reached");

  private static final RespValue.Failure NO_SUCH_KEY = new RespValue.Failure("ERR no such key");

  /** Sends a command to the presumed owner of a key. */
  interface Transport {
    Completion<RespValue> send(ClientWorker worker, String key, String... command);
  }

  private final String index;
  private final Transport transport;
  private final RotatingKeys keys;
  private final List<String> constantKeys;
  private final Set<String> usedKeys = ConcurrentHashMap.newKeySet();
  private final AtomicLong values = new AtomicLong();
  private final AtomicLong listings = new AtomicLong();
  private final Queue<String> wrongListings = new ConcurrentLinkedQueue<>();
  private final History<Register.Action, Long> registers;
  private final History<String, Long> constants;
  private final RenamedDocuments renamed;
  private boolean spansShards;

  /** The committed log check models no hashes, so the requests are not recorded for it. */
  public SearchWorkload(String run, AtomicInteger processes) {
    this(
        run,
        processes,
        (worker, key, command) ->
            worker.client().unrecordedExchange(key, connection -> connection.call(command)));
  }

  SearchWorkload(String run, AtomicInteger processes, Transport transport) {
    this.index = run + ":search";
    this.transport = transport;
    this.keys = new RotatingKeys(index, ACTIVE_KEYS, USES_PER_KEY);
    this.constantKeys =
        IntStream.range(0, CONSTANT_DOCUMENTS)
            .mapToObj(i -> run + ":search:constant:" + i)
            .toList();
    this.registers = new History<>(processes);
    this.constants = new History<>(processes);
    this.renamed = new RenamedDocuments(index + ":renamed:");
  }

  @Override
  public String name() {
    return "search";
  }

  @Override
  public int clients(int nodes) {
    return 3;
  }

  @Override
  public void spanShards() {
    spansShards = true;
  }

  @Override
  public Collection<String> keys() {
    return renamed.keys();
  }

  /** Creates the index last, so that the first documents are indexed by reconciliation. */
  @Override
  public void setUp(ClientWorker worker) {
    for (String key : constantKeys) {
      // The first attempt may only discover the key's node, and needs no backoff.
      if (!(rewrite(worker, key) instanceof Completion.Ok<Long>)
          && !Retries.untilOk(() -> rewrite(worker, key))) {
        throw new AssertionError("cannot write " + key);
      }
    }
    for (String key : spansShards ? renamed.initialKeys() : List.<String>of()) {
      if (!Retries.untilOk(() -> store(worker, key, RenamedDocuments.TAG, 0))) {
        throw new AssertionError("cannot write " + key);
      }
    }
    if (!Retries.untilOk(() -> createIndex(worker)) || !Retries.untilOk(() -> list(worker))) {
      throw new AssertionError("cannot create and search the index " + index);
    }
  }

  private Completion<RespValue> createIndex(ClientWorker worker) {
    Completion<RespValue> completion =
        transport.send(
            worker,
            index,
            "FT.CREATE",
            index,
            "PREFIX",
            "1",
            index,
            "SCHEMA",
            "name",
            "TAG",
            "value",
            "NUMERIC");
    if (completion instanceof Completion.Ok<RespValue>(RespValue.Failure failure)
        && !failure.text().equals("Index already exists")) {
      throw new AssertionError("FT.CREATE returned " + failure.text());
    }
    return completion;
  }

  @Override
  public void step(ClientWorker worker) {
    if (spansShards && worker.random().nextBoolean()) {
      stepAcrossShards(worker);
      return;
    }
    String key = keys.nextSearchable(worker);
    usedKeys.add(key);
    switch (worker.random().nextInt(worker.isReadOnly() ? 6 : 12)) {
      case 0 -> list(worker);
      case 1, 2, 3, 4, 5 -> read(worker, key);
      case 6 -> rewrite(worker, anyConstantKey(worker));
      case 7 -> write(worker, key, ABSENT);
      default -> write(worker, key, values.incrementAndGet());
    }
  }

  private void stepAcrossShards(ClientWorker worker) {
    switch (worker.random().nextInt(worker.isReadOnly() ? 5 : 16)) {
      case 0 -> scan(worker);
      case 1, 2 ->
          listRenamed(
              worker,
              "KEYS",
              0,
              () -> transport.send(worker, anyConstantKey(worker), "KEYS", renamed.pattern()));
      case 3, 4 ->
          listRenamed(
              worker, "FT.SEARCH", 1, () -> search(worker, RenamedDocuments.TAG, "NOCONTENT"));
      default -> rename(worker, renamed.rename(worker.random()));
    }
  }

  private void rename(ClientWorker worker, String[] command) {
    worker.perform(
        constants,
        String.join(" ", command),
        () -> {
          Completion<RespValue> sent = transport.send(worker, command[1], command);
          return sent.equals(new Completion.Ok<>(NO_SUCH_KEY))
              ? new Completion.Ok<>(new RespValue.Null())
              : sent;
        },
        reply -> 0L);
  }

  /** Checks a listing whose keys start at this element of its reply. */
  private void listRenamed(
      ClientWorker worker, String command, int firstKey, Supplier<Completion<RespValue>> send) {
    worker.perform(
        constants,
        command + " for the renamed documents",
        send,
        reply -> {
          List<RespValue> all = elements(reply);
          renamed.check(command, all.subList(firstKey, all.size())).ifPresent(wrongListings::add);
          return listings.incrementAndGet();
        });
  }

  /** Gets each page from the node of a random key, and gives up at an error. */
  private void scan(ClientWorker worker) {
    Set<String> missing = new TreeSet<>(constantKeys);
    long cursor = 0;
    do {
      String[] command = {
        "SCAN", Long.toString(cursor), "MATCH", index + ":constant:*", "COUNT", "5000"
      };
      Completion<Long> page =
          worker.perform(
              constants,
              "SCAN " + cursor,
              () -> transport.send(worker, anyConstantKey(worker), command),
              reply -> {
                elements(elements(reply).getLast()).forEach(key -> missing.remove(text(key)));
                return Long.parseLong(text(elements(reply).getFirst()));
              });
      if (!(page instanceof Completion.Ok<Long> next)) {
        return;
      }
      cursor = next.result();
    } while (cursor != 0);
    if (!missing.isEmpty()) {
      wrongListings.add("search: SCAN missed " + missing);
    }
    listings.incrementAndGet();
  }

  private void write(ClientWorker worker, String key, long value) {
    worker.perform(
        registers,
        new Register.Write(key, value),
        () ->
            value == ABSENT
                ? transport.send(worker, key, "DEL", key)
                : store(worker, key, tagOf(key), value),
        reply -> {
          if (!(reply instanceof RespValue.Number)) {
            throw new AssertionError("a write returned " + reply);
          }
          return value;
        });
  }

  private Completion<Long> rewrite(ClientWorker worker, String key) {
    return worker.perform(
        constants,
        "rewrite " + key,
        () -> store(worker, key, CONSTANT_TAG, values.incrementAndGet()),
        RespValue::number);
  }

  private Completion<RespValue> store(ClientWorker worker, String key, String tag, long value) {
    return transport.send(worker, key, "HSET", key, "name", tag, "value", Long.toString(value));
  }

  private Completion<Long> read(ClientWorker worker, String key) {
    return worker.perform(
        registers,
        new Register.Read(key),
        () -> search(worker, tagOf(key), "RETURN", "1", "value"),
        reply -> valueOf(key, elements(reply)));
  }

  private static long valueOf(String key, List<RespValue> reply) {
    long total = number(reply.getFirst());
    if (total == 0 && reply.size() == 1) {
      return ABSENT;
    }
    if (total != 1 || reply.size() != 3 || !text(reply.get(1)).equals(key)) {
      throw new AssertionError("expected only " + key + ", got " + reply);
    }
    return Long.parseLong(text(elements(reply.get(2)).get(1)));
  }

  private Completion<Long> list(ClientWorker worker) {
    return worker.perform(
        constants,
        LISTING,
        () -> search(worker, CONSTANT_TAG, "NOCONTENT", "LIMIT", "0", "10000"),
        reply -> checkListing(elements(reply)));
  }

  /** Checks a listing at once, so that the history need not retain it, and returns its total. */
  private long checkListing(List<RespValue> reply) {
    long total = number(reply.getFirst());
    Set<String> missing = new TreeSet<>(constantKeys);
    List<String> extra = new ArrayList<>();
    for (RespValue row : reply.subList(1, reply.size())) {
      if (!missing.remove(text(row))) {
        extra.add(text(row));
      }
    }
    if (total != CONSTANT_DOCUMENTS || !missing.isEmpty() || !extra.isEmpty()) {
      wrongListings.add(
          "search: counted %d of %d constant documents; missing: %s; repeated or unknown: %s"
              .formatted(total, CONSTANT_DOCUMENTS, missing, extra));
    }
    listings.incrementAndGet();
    return total;
  }

  /** Searches at the node of a random key, which usually differs from the writer's. */
  private Completion<RespValue> search(ClientWorker worker, String tag, String... options) {
    String[] command =
        Stream.concat(Stream.of("FT.SEARCH", index, "@name:{" + tag + "}"), Stream.of(options))
            .toArray(String[]::new);
    Completion<RespValue> completion = transport.send(worker, anyConstantKey(worker), command);
    return completion.equals(new Completion.Ok<>(TIMEOUT))
        ? new Completion.Fail<>(TIMEOUT.text())
        : completion;
  }

  private String anyConstantKey(ClientWorker worker) {
    return constantKeys.get(worker.random().nextInt(CONSTANT_DOCUMENTS));
  }

  private static String tagOf(String key) {
    return key.replace(':', '_');
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return Retries.untilOk(() -> list(worker))
        && usedKeys.stream().allMatch(key -> Retries.untilOk(() -> read(worker, key)));
  }

  @Override
  public List<String> check() {
    List<String> violations =
        new ArrayList<>(
            RegisterWorkload.check(
                name(), ABSENT, Register.withoutUnobservedWrites(registers.operations())));
    violations.addAll(wrongListings);
    return violations;
  }

  @Override
  public String summary() {
    return listings + " checked listings";
  }

  @Override
  public List<Operation<?, ?>> operations() {
    List<Operation<?, ?>> all = new ArrayList<>(registers.operations());
    all.addAll(constants.operations());
    return all;
  }
}
