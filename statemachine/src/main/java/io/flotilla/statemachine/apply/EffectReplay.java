package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.KeyspaceEventListener;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.transactions.Effects;
import io.flotilla.statemachine.transactions.Operation;
import java.util.List;

/**
 * Applies a committed transaction's writes to its locked keys, at its time and with the settings of
 * its LOCK. They are charged to the current item, but cannot fail: the leader enforced the limits
 * when it evaluated them on copies.
 */
final class EffectReplay {
  private final CommandExecutor executor;
  private final ShardState state;
  private final OpenTransactions.Holder holder;
  private final WriteContext context;

  EffectReplay(CommandExecutor executor, ShardState state, OpenTransactions.Holder holder) {
    this.executor = executor;
    this.state = state;
    this.holder = holder;
    this.context =
        DirectCalls.writeContext(
            state.databases(),
            state.settings.limitsOf(holder.settings, state.featureLevel),
            state.featureLevel,
            executor.scripts());
  }

  void run(Effects effects) {
    Databases databases = state.databases();
    databases.beginWrite(Math.max(effects.timeMillis(), holder.timeMillis), state.version());
    if (effects.timeMillis() > holder.timeMillis) {
      holder.keys.forEach(this::removeIfDue);
    }
    context.meter().beginItem(Meter.Limits.NONE, false);
    effects.forEach(this::replay);
    executor.charge(context.meter());
    databases.beginWrite(state.replicatedTimeMillis, state.version());
  }

  /**
   * What the transaction has seen expire must stay expired, even if this shard's clock is behind.
   */
  private void removeIfDue(DatabaseKey key) {
    Keyspace keyspace = state.databases().at(key.database());
    if (keyspace.isRemovalDue(key.key())) {
      keyspace.removeIfDue(key.key());
      // The destination of a slot move repeats this lookup.
      byte[][] lookup = {Ascii.bytes("RENAMENX"), key.key(), key.key()};
      executor.beforeWrite(); // A deletion stores nothing.
      executor.replayed(
          Scope.plain(key.database(), false), context.nowMillis(), 0, lookup, Reply.ONE);
    }
  }

  private void replay(Operation.Call call) {
    byte[][] argv = call.argv();
    if (ScriptPubSub.isPublish(argv)) {
      executor.observer().published(argv[1], argv[2], Ascii.equalsIgnoreCase(argv[0], "SPUBLISH"));
      return;
    }
    Command command = executor.findInternal(argv);
    if (command.runsScript()) {
      // The script has run at the coordinator, and is only cached here.
      context.meter().worked((long) Compiler.STEPS_PER_SOURCE_BYTE * argv[1].length);
      state.scripts.add(argv[1], false);
      return;
    }
    Databases databases = state.databases();
    List<Operation.Event> events = call.events();
    databases.events(events == null ? executor.observer() : KeyspaceEventListener.NO_OP);
    executor.beforeWrite();
    Reply reply = DirectCalls.run(context, command, call);
    databases.events(executor.observer());
    executor.changes().endCommand(command, call.database(), argv, reply instanceof Reply.Error);
    if (events != null) {
      events.forEach(each ->
          databases.at(call.database()).notifyEvent(each.eventClass(), each.name(), argv[1]));
    }
    executor.replayed(context.scope(), context.nowMillis(), call.randomSeed(), argv, reply);
  }
}
