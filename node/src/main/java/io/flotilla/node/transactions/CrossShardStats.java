package io.flotilla.node.transactions;

import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.proto.admin.CrossShardLoad;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.coordinator.Footprint;
import io.flotilla.statemachine.log.BatchItem;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongSupplier;

/** Counts the requests that a node has coordinated, to show which ones to move. Thread-safe. */
public final class CrossShardStats {
  private static final int MAX_KEYS = 8;
  private static final int MAX_PREFIX_BYTES = 32;

  /** A rarer prefix is more likely to identify a user than a part of the application. */
  private static final long MIN_PREFIX_COUNT = 100;

  private final CommandTable table;
  private final CommonNames requests = new CommonNames();
  private final CommonNames prefixes = new CommonNames();
  private long commands;
  private LongSupplier allCommands = () -> 0;

  CrossShardStats(CommandTable table) {
    this.table = table;
  }

  /** Sets the count of all commands that this node's clients have run. */
  public synchronized void compareWith(LongSupplier count) {
    allCommands = count;
  }

  void add(Call call, ScriptCallReport scriptCalls) {
    Footprint footprint = new Footprint();
    footprint.add(table, call.scope().database(), call.item());
    List<String> ofKeys =
        footprint.keys().stream()
            .limit(MAX_KEYS)
            .map(key -> prefixOf(key.key()))
            .filter(prefix -> !prefix.isEmpty())
            .distinct()
            .toList();
    Command command = call.item() instanceof BatchItem.Single it ? table.find(it.argv()) : null;
    long count = call.item() instanceof BatchItem.Transaction it ? it.commands().size() + 2 : 1;
    count += scriptCalls.commands().stream().mapToLong(ScriptCallReport.CommandCount::calls).sum();
    synchronized (this) {
      commands += count;
      requests.add(command == null ? "multi" : command.fullName(), 1);
      ofKeys.forEach(prefix -> prefixes.add(prefix, 1));
    }
  }

  /** A first word of letters with its colon; empty for any other key, which may be an ID. */
  static String prefixOf(byte[] key) {
    for (int i = 0; i < Math.min(key.length, MAX_PREFIX_BYTES); i++) {
      if (key[i] == ':') {
        return i == 0 ? "" : Ascii.text(Arrays.copyOf(key, i + 1));
      }
      int upper = Ascii.upper(key[i]);
      if ((upper < 'A' || upper > 'Z') && "_-.{}".indexOf(key[i]) < 0) {
        break;
      }
    }
    return "";
  }

  /** The counts so far. */
  public synchronized CrossShardLoad load() {
    return CrossShardLoad.newBuilder()
        .setCommands(commands)
        .setAllCommands(Math.max(commands, allCommands.getAsLong())) // CONFIG RESETSTAT lowers it.
        .addAllRequests(requests.top(1))
        .addAllKeyPrefixes(prefixes.top(MIN_PREFIX_COUNT))
        .build();
  }

  /** The sum of several nodes' counts. */
  public static CrossShardLoad sum(List<CrossShardLoad> loads) {
    CommonNames requests = new CommonNames();
    CommonNames prefixes = new CommonNames();
    for (CrossShardLoad load : loads) {
      load.getRequestsList().forEach(each -> requests.add(each.getName(), each.getCount()));
      load.getKeyPrefixesList().forEach(each -> prefixes.add(each.getName(), each.getCount()));
    }
    return CrossShardLoad.newBuilder()
        .setCommands(loads.stream().mapToLong(CrossShardLoad::getCommands).sum())
        .setAllCommands(loads.stream().mapToLong(CrossShardLoad::getAllCommands).sum())
        .addAllRequests(requests.top(1))
        .addAllKeyPrefixes(prefixes.top(1))
        .build();
  }
}
