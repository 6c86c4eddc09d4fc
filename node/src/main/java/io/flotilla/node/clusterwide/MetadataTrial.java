package io.flotilla.node.clusterwide;

import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.TransactionLimits;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs a transaction's changes of the metadata on a copy, to find the limits that they exceed
 * before the transaction has any effect. Their memory stays claimed until it ends.
 */
public final class MetadataTrial implements TransactionLimits.Part {
  /** Limits each wait. A running trial needs no limit: it is faster than the changes it tries. */
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private static final Reply BUSY =
      Reply.error("TRYAGAIN Other transactions are changing users, functions or search indexes");

  /** Only one trial holds a copy of the metadata at a time. */
  private static final ReentrantLock COPY_LOCK = new ReentrantLock(true);

  private final Session session;
  private final ClusterAccess cluster;
  private final MetadataMemory.Claim claim;
  private final Queue<Function<ClusterAccess, Reply>> changes = new ConcurrentLinkedQueue<>();
  private boolean mayGrow;

  private MetadataTrial(Session session, ClusterAccess cluster) {
    this.session = session;
    this.cluster = cluster;
    this.claim = cluster.memory().new Claim();
  }

  /** The trial of this transaction. */
  public static MetadataTrial of(
      Session session, TransactionLimits transaction, ClusterAccess cluster) {
    return transaction.part(MetadataTrial.class, () -> new MetadataTrial(session, cluster));
  }

  /** Adds a change that may exceed a limit. It blocks, and uses only the cluster that it gets. */
  public void add(Function<ClusterAccess, Reply> change) {
    mayGrow = true;
    changes.add(change);
  }

  /** Adds a deletion, which matters only as room for other changes. */
  public void addDeletion(Function<ClusterAccess, Reply> deletion) {
    changes.add(deletion);
  }

  /** Wraps the work of the command that is starting, so that it uses its transaction's claim. */
  public static Supplier<Reply> admit(Session session, Supplier<Reply> work) {
    TransactionLimits limits = session.passedLimits();
    MetadataTrial trial = limits == null ? null : limits.partIfUsed(MetadataTrial.class);
    return trial == null || !trial.mayGrow ? work : () -> trial.runAdmitted(work);
  }

  /** Only another client's change since the trial can make a change exceed a limit now. */
  private Reply runAdmitted(Supplier<Reply> work) {
    try {
      return claim.call(work);
    } catch (CommandException e) {
      if (!e.isLimit()) {
        throw e;
      }
      return Reply.error(
          "TIMEOUT partially applied: the rest of the transaction has run: " + e.reply().text());
    }
  }

  @Override
  public void finish(Consumer<Reply> callback) {
    if (mayGrow) {
      new ClusterWideCommand(Target.NODE, argv -> run())
          .start(session, new byte[][] {{'E', 'X', 'E', 'C'}}, callback::accept);
    } else {
      callback.accept(Reply.OK);
    }
  }

  private Reply run() {
    var unused = new MetadataEditor(cluster).latest(new RetryBudget(TIMEOUT));
    if (!tryLock()) {
      return BUSY;
    }
    try {
      return changes.isEmpty() // Its connection has closed.
          ? BUSY
          : claim.call(() -> tryChanges(new ScratchCluster(cluster.metadata(), cluster.memory())));
    } finally {
      COPY_LOCK.unlock();
    }
  }

  private static boolean tryLock() {
    try {
      return COPY_LOCK.tryLock(TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException stopping) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private Reply tryChanges(ClusterAccess copy) {
    for (Function<ClusterAccess, Reply> change; (change = changes.poll()) != null; ) {
      try {
        Reply unused = change.apply(copy);
      } catch (CommandException e) {
        if (e.isLimit()) {
          return e.reply();
        }
      }
    }
    claim.grant();
    return Reply.OK;
  }

  @Override
  public void close() {
    changes.clear();
    claim.close();
  }
}
