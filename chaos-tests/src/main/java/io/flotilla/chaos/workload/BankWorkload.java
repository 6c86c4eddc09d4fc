package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Bank workload: transfers between accounts using MULTI. Every read of all accounts must have the
 * same total, so no transaction is partially applied. Each transfer also writes a unique number
 * that identifies it in the log. Across shards, transfers also use WATCH or a script.
 */
public final class BankWorkload implements CrossShardWorkload {
  /** Ends the description of a read whose balances do not add up. */
  public static final String WRONG_TOTAL = " is not the initial total";

  /** Part of the description of a backup that has only a part of a transfer. */
  public static final String WRONG_TOTAL_IN_BACKUP = "has the wrong total";

  /** Overwrites the balances, so a lost update changes the total. */
  private static final String TRANSFER_SCRIPT =
      """
      local from = redis.call('GET', KEYS[1]) - ARGV[1]
      local to = redis.call('GET', KEYS[2]) + ARGV[1]
      redis.call('SET', KEYS[1], from)
      redis.call('SET', KEYS[2], to)
      return {from, to}
      """;

  private static final int BANKS = 4;
  private static final int ACCOUNTS = 5;
  private static final long INITIAL_BALANCE = 100;

  /** A transfer, or a read of all accounts if the amount is 0. */
  private record Action(String bank, int from, int to, long amount) {}

  private final String run;
  private final AtomicLong transfers = new AtomicLong();
  private final History<Action, List<Long>> history;
  private boolean anyKeys;
  private boolean spansShards;
  private volatile int database;
  private volatile long initializedNanos = Long.MAX_VALUE;

  public BankWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "bank";
  }

  @Override
  public void allowAnyKeys() {
    anyKeys = true;
  }

  @Override
  public void spanShards() {
    anyKeys = true;
    spansShards = true;
  }

  @Override
  public Collection<String> keys() {
    return IntStream.range(0, BANKS)
        .mapToObj(this::bank)
        .flatMap(bank -> Stream.concat(accounts(bank), Stream.of(last(bank))))
        .toList();
  }

  private String bank(int number) {
    String name = run + ":bank:" + number;
    return anyKeys ? name : "{" + name + "}";
  }

  private static String account(String bank, int number) {
    return bank + ":" + number;
  }

  @Override
  public void setUp(ClientWorker worker) {
    for (int i = 0; i < BANKS; i++) {
      String bank = bank(i);
      List<String[]> commands = new ArrayList<>();
      for (int account = 0; account < ACCOUNTS; account++) {
        commands.add(new String[] {"SET", account(bank, account), Long.toString(INITIAL_BALANCE)});
      }
      if (!Retries.untilOk(() -> worker.client().transaction(bank, commands))) {
        throw new AssertionError(bank + " could not be initialized");
      }
    }
    database = worker.client().plainDatabase().orElse(0);
    initializedNanos = System.nanoTime();
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String bank = bank(random.nextInt(BANKS));
    if (random.nextInt(3) == 0) {
      read(worker, bank);
      return;
    }
    int from = random.nextInt(ACCOUNTS);
    int to = (from + 1 + random.nextInt(ACCOUNTS - 1)) % ACCOUNTS;
    long amount = 1L + random.nextInt(10);
    Action action = new Action(bank, from, to, amount);
    worker.perform(
        history,
        action,
        () -> transfer(worker.client(), action, spansShards ? random.nextInt(3) : 0),
        reply -> List.of(number(elements(reply).get(0)), number(elements(reply).get(1))));
  }

  /** Sends a transfer in one of three forms. Each reply starts with the two new balances. */
  private Completion<RespValue> transfer(RawClient client, Action action, int form) {
    String from = account(action.bank, action.from);
    String to = account(action.bank, action.to);
    String amount = Long.toString(action.amount);
    return switch (form) {
      case 0 ->
          client.transaction(
              action.bank,
              List.of(
                  new String[] {"DECRBY", from, amount},
                  new String[] {"INCRBY", to, amount},
                  new String[] {
                    "SET", last(action.bank), Long.toString(transfers.incrementAndGet())
                  }));
      case 1 -> client.sendForKey(from, "EVAL", TRANSFER_SCRIPT, "2", from, to, amount);
      default -> transferWithWatch(client, from, to, action.amount);
    };
  }

  /** Overwrites the balances, so a modification that WATCH misses changes the total. */
  private static Completion<RespValue> transferWithWatch(
      RawClient client, String from, String to, long amount) {
    List<RespValue> updated = new ArrayList<>();
    Completion<RespValue> completion =
        WatchedTransaction.run(
            client,
            List.of(from, to),
            List.<String[]>of(new String[] {"MGET", from, to}),
            replies -> {
              List<Long> balances = balances(replies.getFirst());
              long debited = balances.get(0) - amount;
              long credited = balances.get(1) + amount;
              updated.add(new RespValue.Number(debited));
              updated.add(new RespValue.Number(credited));
              return List.<String[]>of(
                  new String[] {"MSET", from, "" + debited, to, "" + credited});
            });
    return completion instanceof Completion.Ok<RespValue> ok
            && ok.result() instanceof RespValue.Array replies
            && replies.elements().getLast().equals(new RespValue.Simple("OK"))
        ? new Completion.Ok<>(new RespValue.Array(updated))
        : completion;
  }

  private Completion<List<Long>> read(ClientWorker worker, String bank) {
    List<String[]> gets = accounts(bank).map(key -> new String[] {"GET", key}).toList();
    boolean inMulti = spansShards && worker.random().nextInt(3) == 0;
    return worker.perform(
        history,
        new Action(bank, 0, 0, 0),
        () -> inMulti ? worker.client().transaction(bank, gets) : worker.client().send(mget(bank)),
        BankWorkload::balances);
  }

  private static Stream<String> accounts(String bank) {
    return IntStream.range(0, ACCOUNTS).mapToObj(number -> account(bank, number));
  }

  private static String last(String bank) {
    return bank + ":last";
  }

  private static String[] mget(String bank) {
    return Stream.concat(Stream.of("MGET"), accounts(bank)).toArray(String[]::new);
  }

  private static List<Long> balances(RespValue reply) {
    return elements(reply).stream().map(RespValue::text).map(Long::parseLong).toList();
  }

  private static boolean hasInitialTotal(List<Long> balances) {
    return balances.stream().mapToLong(Long::longValue).sum() == ACCOUNTS * INITIAL_BALANCE;
  }

  @Override
  public List<String> checkBackup(RespConnection restored, long requestedNanos) throws IOException {
    List<String> violations = new ArrayList<>();
    if (requestedNanos > initializedNanos) {
      restored.call("SELECT", Integer.toString(database));
      for (int i = 0; i < BANKS; i++) {
        RespValue reply = restored.call(mget(bank(i)));
        if (elements(reply).contains(new RespValue.Null()) || !hasInitialTotal(balances(reply))) {
          violations.add(WRONG_TOTAL_IN_BACKUP + " in " + bank(i) + ": " + reply);
        }
      }
    }
    return violations;
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return IntStream.range(0, BANKS)
        .mapToObj(this::bank)
        .allMatch(bank -> Retries.untilOk(() -> read(worker, bank)));
  }

  @Override
  public List<String> check() {
    List<String> violations = new ArrayList<>();
    for (Operation<Action, List<Long>> operation : history.operations()) {
      if (operation.action().amount == 0
          && operation.completion() instanceof Completion.Ok<List<Long>> ok
          && !hasInitialTotal(ok.result())) {
        violations.add(
            "bank " + operation.action().bank + ": the sum of " + ok.result() + WRONG_TOTAL);
      }
    }
    return violations;
  }

  @Override
  public List<? extends Operation<?, ?>> operations() {
    return history.operations();
  }
}
