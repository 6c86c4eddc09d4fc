package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/**
 * Bank workload: transfers between accounts using MULTI. Every read of all accounts must have the
 * same total, so no transaction is partially applied. Each transfer also writes a unique number
 * that identifies it in the log.
 */
public final class BankWorkload implements Workload {
  private static final int BANKS = 4;
  private static final int ACCOUNTS = 5;
  private static final long INITIAL_BALANCE = 100;

  /** A transfer, or a read of all accounts if the amount is 0. */
  private record Action(String bank, int from, int to, long amount) {}

  private final String run;
  private final AtomicLong transfers = new AtomicLong();
  private final History<Action, List<Long>> history;
  private boolean anyKeys;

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
    String number = Long.toString(transfers.incrementAndGet());
    worker.perform(
        history,
        new Action(bank, from, to, amount),
        () ->
            worker
                .client()
                .transaction(
                    bank,
                    List.of(
                        new String[] {"DECRBY", account(bank, from), Long.toString(amount)},
                        new String[] {"INCRBY", account(bank, to), Long.toString(amount)},
                        new String[] {"SET", bank + ":last", number})),
        reply -> List.of(number(elements(reply).get(0)), number(elements(reply).get(1))));
  }

  private Completion<List<Long>> read(ClientWorker worker, String bank) {
    String[] command = new String[1 + ACCOUNTS];
    command[0] = "MGET";
    for (int account = 0; account < ACCOUNTS; account++) {
      command[1 + account] = account(bank, account);
    }
    return worker.perform(
        history,
        new Action(bank, 0, 0, 0),
        () -> worker.client().send(command),
        reply -> elements(reply).stream().map(RespValue::text).map(Long::parseLong).toList());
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
          && ok.result().stream().mapToLong(Long::longValue).sum() != ACCOUNTS * INITIAL_BALANCE) {
        violations.add(
            "bank " + operation.action().bank + ": the sum of " + ok.result() + " has changed");
      }
    }
    return violations;
  }

  @Override
  public List<? extends Operation<?, ?>> operations() {
    return history.operations();
  }
}
