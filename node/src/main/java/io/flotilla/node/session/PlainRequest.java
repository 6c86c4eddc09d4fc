package io.flotilla.node.session;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.ForwardedRequest;
import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.Route;
import io.flotilla.node.shard.CommandTime;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.node.transactions.ViewPlacement;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.coordinator.Routing;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.Stamping;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A {@link ShardRequest}, as it is forwarded. It follows its slot to any shard. */
final class PlainRequest implements ForwardedRequest {
  private final ShardRequest request;

  PlainRequest(ShardRequest request) {
    this.request = request;
  }

  @Override
  public Kind kind() {
    if (request.blocking) {
      return Kind.BLOCKING;
    }
    if (request.needsLog()) {
      return Kind.WRITE;
    }
    boolean differs =
        request.clientRequest().entry().command().has(CommandTrait.DIFFERS_WHEN_LOGGED);
    return request.scanSlots != null || request.stamping != Stamping.NONE || differs || isWatch()
        ? Kind.UNLOGGED_READ
        : Kind.READ;
  }

  @Override
  public Call call() {
    return new Call(
        request.itemToForward(),
        isCoordinatedAtClusterPort()
            ? Scope.CLUSTER
            : PlainRouting.scope(view(), request.clientRequest().database()),
        request.usesKeys(),
        request.isCached(),
        request.session.context().clients().isMonitored(),
        request.scanSlots,
        request.stamping,
        /* exceedsCoordinator= */ false);
  }

  @Override
  public @Nullable GroupId route() {
    if (request.slot == ShardRequest.NO_SLOT) {
      return request.shard.group();
    }
    ClusterView.Shard owner = request.session.context().router().table().shardOf(request.slot);
    if (owner != null && !owner.id().equals(request.shard.id())) {
      request.shard = owner;
      request.clientRequest().setRoute(request.slot, new Route.Local(owner, true));
    }
    return owner == null ? null : owner.group();
  }

  @Override
  public boolean needsCoordinator() {
    BoundCommand entry = request.clientRequest().entry();
    if (entry.staysInOneSlot() || isWatch() || request.slot == ShardRequest.NO_SLOT) {
      return false;
    }
    if (isCoordinatedAtClusterPort()) {
      return true;
    }
    ClusterView view = view();
    return view.coordinatesRequests()
        && Routing.needsCoordinator(
            request.session.context().registry().table(),
            new ViewPlacement(view),
            request.clientRequest().database(),
            request.itemToForward());
  }

  /** No shard runs a request across slots by the cluster port's rules, even if it has all keys. */
  private boolean isCoordinatedAtClusterPort() {
    return !request.session.isPlain() && !isWatch();
  }

  private boolean isWatch() {
    return request.readsVersions || request.clientRequest().entry().isWatch();
  }

  @Override
  public List<ShardId> watchedShards() {
    return request.watchedShards;
  }

  /** In another database, all commands have the same shard. */
  @Override
  public boolean mayJoinGroup() {
    ClusterView view = view();
    if (view.shardsWithSlots().size() < 2 || !view.coordinatesRequests()) {
      return false;
    }
    ClientRequest client = request.clientRequest();
    BoundCommand entry = client.entry();
    Kind kind = kind();
    if (entry.command().runsScript() || request.itemToForward() instanceof BatchItem.Transaction) {
      return kind == Kind.WRITE
          && client.database() == 0
          && view.featureLevel() >= FeatureLevel.SHARED_ROUNDS
          && request.slot != ShardRequest.NO_SLOT
          && !(view.notifiesKeyspaceEvents() && mayPublish())
          && Routing.mayJoinGroup(
              request.session.context().registry().table(), request.itemToForward());
    }
    return (kind == Kind.READ || kind == Kind.WRITE)
        && client.database() == 0
        && entry.target() == CommandRunner.Target.KEYS
        && !entry.isWatch()
        && !request.session.shards().needsPermissions(entry.command())
        && (entry.onlyKeyIndex() > 0 || hasKeys(entry, client.arguments()));
  }

  /** In a group, a message could overtake the notifications of earlier writes on other shards. */
  private boolean mayPublish() {
    for (byte[][] argv : ReplyRecorder.commandsOf(request.itemToForward())) {
      Command command = request.session.context().registry().table().find(argv);
      if (command == null || command.runsScript() || command.has(CommandTrait.PUBLISHES)) {
        return true;
      }
    }
    return false;
  }

  private static boolean hasKeys(BoundCommand entry, byte[][] argv) {
    int[] indexes = entry.command().keyIndexes(argv);
    return indexes != null && indexes.length > 0;
  }

  /** At the cluster port, the session does not know, so it counts as tracked. */
  @Override
  public boolean isTracked() {
    return !request.session.isPlain() || request.session.hasTracked();
  }

  @Override
  public boolean hasClientLeft() {
    return request.session.hasInputEnded() || request.session.isClosed();
  }

  /** A watched key that has moved counts as changed, and a wait may outlast a split. */
  @Override
  public @Nullable Reply replyWithoutRunning() {
    if (request.isAbandoned()) {
      return Request.ABANDONED;
    }
    ClientRequest client = request.clientRequest();
    if (request.blocking
        && PlainRouting.slotOfKeys(view(), client.database(), client.entry(), client.arguments())
            == KeySlot.CROSS_SLOT) {
      return PlainRouting.CROSS_SLOT;
    }
    return request.watches() && hasWatchedMoved() ? Reply.NIL_ARRAY : null;
  }

  private boolean hasWatchedMoved() {
    List<BatchItem.Watched> keys = ((BatchItem.Transaction) request.itemToForward()).watched();
    for (int i = 0; i < keys.size(); i++) {
      BatchItem.Watched each = keys.get(i);
      ClusterView.Shard owner = view().shardOf(Databases.owningSlot(each.database(), each.key()));
      if (owner != null && !owner.id().equals(request.watchedShards.get(i))) {
        return true;
      }
    }
    return false;
  }

  private ClusterView view() {
    return request.session.context().router().table().view();
  }

  @Override
  public ReplyCapacity replyCapacity() {
    return request.replyCapacity();
  }

  @Override
  public void whenCapacityAvailable(Runnable task) {
    request.whenCapacityAvailable(task);
  }

  @Override
  public void orderPushesAfterReply() {
    request.orderPushesAfterReply();
  }

  @Override
  public void onCommandTimes(List<CommandTime> times) {
    times.forEach(request::addCommandTime);
  }

  @Override
  public void onReply(
      Reply reply, long executionNanos, List<Denial> denials, ScriptCallReport scriptCalls) {
    request.clientRequest().addExecutionTime(executionNanos);
    if (!scriptCalls.isEmpty()) {
      request.session.context().scriptCalls().report(scriptCalls);
      for (ScriptCallReport.CommandCount each : scriptCalls.commands()) {
        BoundCommand called = request.session.context().registry().find(each.fullName());
        if (called != null && each.calls() > each.failed()) {
          request.onScriptCalled(called.command());
        }
      }
    } else if (reply instanceof Reply.Error error
        && error.code().equals("OOM")
        && request.clientRequest().entry().denyOom()) {
      request.clientRequest().rejectedByLeader();
    }
    if (!denials.isEmpty()) {
      request.denied(denials);
    }
    request.onReply(reply);
  }

  @Override
  public void failed(Failure failure) {
    request.failed(failure);
  }
}
