package io.flotilla.node.forwarding;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.transactions.Stamping;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A command or transaction as it is forwarded.
 *
 * @param item a {@link BatchItem.Single} or a {@link BatchItem.Transaction}
 * @param usesKeys whether it counts as an access to its keys
 * @param cached whether its client caches what it reads
 * @param monitored whether its origin has MONITOR clients
 * @param scanSlots the slots to which a SCAN is restricted; null for all other commands
 * @param stamping whether it is part of a listing that needs a stamp; from feature level 7 on
 * @param exceedsCoordinator see {@link BatchItem.Forwarded#exceedsCoordinator}
 */
public record Call(
    BatchItem item,
    Scope scope,
    boolean usesKeys,
    boolean cached,
    boolean monitored,
    ClusterView.@Nullable SlotRange scanSlots,
    Stamping stamping,
    boolean exceedsCoordinator) {
  /** The heap overhead of an argument, as a client's connection counts it. */
  private static final int ARGUMENT_BYTES = 24;

  /** Creates a call as its client has sent it. */
  public Call(
      BatchItem item,
      Scope scope,
      boolean usesKeys,
      boolean cached,
      boolean monitored,
      ClusterView.@Nullable SlotRange scanSlots) {
    this(item, scope, usesKeys, cached, monitored, scanSlots, Stamping.NONE, false);
  }

  /** This call after it has exceeded the limits of its coordinator. */
  Call exceedingCoordinator() {
    return new Call(item, scope, usesKeys, cached, monitored, scanSlots, stamping, true);
  }

  /** This call with other arguments. */
  Call withArguments(byte[][] argv) {
    return withItem(new BatchItem.Single(argv, false, item.caller()));
  }

  Call withItem(BatchItem other) {
    return new Call(
        other, scope, usesKeys, cached, monitored, scanSlots, stamping, exceedsCoordinator);
  }

  /** A call that changes nothing and returns a null array: a transaction whose WATCH fails. */
  Call withoutEffect() {
    BatchItem.Watched changed =
        new BatchItem.Watched(new byte[0], Long.MAX_VALUE, scope.database());
    return new Call(
        new BatchItem.Transaction(List.of(changed), List.of()), scope, false, false, false, null);
  }

  /** Its approximate heap size. */
  public long bytes() {
    long bytes = item.caller().allowsAll() ? 0 : item.caller().text().length();
    if (item instanceof BatchItem.Single single) {
      bytes += bytesOf(single.argv());
    } else if (item instanceof BatchItem.Transaction transaction) {
      for (byte[][] argv : transaction.commands()) {
        bytes += bytesOf(argv);
      }
      for (BatchItem.Watched watched : transaction.watched()) {
        bytes += 2 * ARGUMENT_BYTES + watched.key().length;
      }
    }
    return bytes;
  }

  private static long bytesOf(byte[][] argv) {
    long bytes = 0;
    for (byte[] argument : argv) {
      bytes += ARGUMENT_BYTES + argument.length;
    }
    return bytes;
  }
}
