package io.flotilla.node.commands;

import io.flotilla.node.blocking.PollingClient;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.CommandRegistry.Bindings;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * WAIT and WAITAOF, which report how many replicas have a connection's writes.
 *
 * <p>In Redis, clients need them because an acknowledged write may not be on any replica. Here an
 * acknowledged write is on the disks of a quorum, so WAITAOF can immediately report at least the
 * quorum size minus one. WAIT counts the replicas that have applied the writes and can therefore
 * serve them. A client that requests more blocks until the count is reached or the timeout expires,
 * as in Redis.
 *
 * <p>Both commands run only after all earlier commands of the connection have completed, and later
 * commands wait for them. Inside a transaction they do not block and return the current count.
 */
final class WaitCommands {
  static final List<CommandSpec> SPECS =
      List.of(
          CommandSpec.node("WAIT numreplicas timeout")
              .summary(
                  "Blocks until the given number of replicas have applied the connection's writes.")
              .since("3.0.0")
              .complexity("O(1)")
              .tips("request_policy:all_shards", "response_policy:agg_min"),
          CommandSpec.node("WAITAOF numlocal numreplicas timeout")
              .summary(
                  "Blocks until the connection's writes are on the given number of disks;"
                      + " acknowledged writes are already on a quorum.")
              .since("7.2.0")
              .complexity("O(1)")
              .tips("request_policy:all_shards", "response_policy:agg_min"));

  private static final Reply WAIT_ON_REPLICA =
      Reply.error(
          "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured to be"
              + " writable (which is not the default) writes to replicas are just local and are not propagated.");

  private static final Reply WAITAOF_ON_REPLICA =
      Reply.error(
          "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not"
              + " propagated.");

  private WaitCommands() {}

  static void bind(Bindings bindings) {
    bindings.inOrder("wait", (NodeCommand.Async) WaitCommands::awaitReplicas);
    bindings.inOrder("waitaof", (NodeCommand.Async) WaitCommands::awaitDisks);
    bindings.forScripts("waitaof", WaitCommands::disksInScript);
  }

  private static void awaitReplicas(Session session, byte[][] argv, ReplyCallback later) {
    Long required = CommandUtils.integer(argv[1]);
    Reply error =
        isReplica(session)
            ? WAIT_ON_REPLICA
            : required == null
                ? RedisErrors.NOT_AN_INTEGER
                : CommandUtils.timeoutError(session.context(), argv[2]);
    if (error != null || required == null) {
      later.complete(error == null ? RedisErrors.NOT_AN_INTEGER : error);
      return;
    }
    // Nodes at the first feature level do not report their applied index, and a transaction cannot
    // wait for that report.
    ClusterView view = session.context().router().table().view();
    boolean appliedUnknown =
        session.isInTransaction() || view.nodes().keySet().stream().anyMatch(view::runsFirstLevel);
    IntSupplier count = appliedUnknown ? session::replicasPersisted : session::replicasApplied;
    awaitCount(session, count, required, argv[2], later, Reply::integer);
  }

  private static @Nullable Reply diskArgumentError(SessionContext context, byte[][] argv) {
    Long local = CommandUtils.integer(argv[1]);
    Long required = CommandUtils.integer(argv[2]);
    if (local == null || required == null) {
      return RedisErrors.NOT_AN_INTEGER;
    }
    if (local < 0 || local > 1) {
      return Reply.error("ERR value is out of range, value must between 0 and 1");
    }
    return required < 0
        ? RedisErrors.MUST_BE_POSITIVE
        : CommandUtils.timeoutError(context, argv[3]);
  }

  /** Whatever a script has written or read is on the disks of a quorum. */
  private static Reply disksInScript(SessionContext context, NodeCall call) {
    Reply error = diskArgumentError(context, call.argv());
    int replicas =
        context.router().table().view().shards().stream()
            .filter(shard -> shard.group().equals(call.shard()))
            .mapToInt(shard -> shard.replicas().size())
            .sum();
    return error != null ? error : Reply.array(Reply.ONE, Reply.integer(replicas / 2));
  }

  private static void awaitDisks(Session session, byte[][] argv, ReplyCallback later) {
    Long required = CommandUtils.integer(argv[2]);
    Reply error = diskArgumentError(session.context(), argv);
    if (error == null && isReplica(session)) {
      error = WAITAOF_ON_REPLICA;
    }
    if (error != null || required == null) {
      later.complete(error == null ? RedisErrors.NOT_AN_INTEGER : error);
      return;
    }
    awaitCount(
        session,
        session::replicasPersisted,
        required,
        argv[3],
        later,
        replicas -> Reply.array(Reply.ONE, Reply.integer(replicas)));
  }

  private static boolean isReplica(Session session) {
    return !session.isPlain() && session.context().router().table().led().isEmpty();
  }

  private static void awaitCount(
      Session session,
      IntSupplier count,
      long required,
      byte[] timeout,
      ReplyCallback later,
      IntFunction<Reply> reply) {
    int now = count.getAsInt();
    if (now >= required || session.isInTransaction()) {
      later.complete(reply.apply(now));
      return;
    }
    long timeoutNanos = TimeUnit.MILLISECONDS.toNanos(Integers.parseStrict(timeout));
    long startNanos = session.context().nanoTime();
    AtomicInteger latest = new AtomicInteger(now);
    PollingClient.block(
        session,
        () -> {
          latest.set(count.getAsInt());
          return latest.get() >= required
              || (timeoutNanos > 0 && session.context().nanoTime() - startNanos >= timeoutNanos);
        },
        () -> reply.apply(latest.get()),
        later);
  }
}
