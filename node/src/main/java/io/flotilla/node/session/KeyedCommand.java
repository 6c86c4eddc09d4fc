package io.flotilla.node.session;

import io.flotilla.node.routing.Route;
import io.flotilla.statemachine.reply.Reply;

/** Runs what the shard of its keys answers: most commands. */
final class KeyedCommand implements CommandRunner {
  static final KeyedCommand BY_KEYS = new KeyedCommand(Target.KEYS);

  /** Names a slot instead of a key. */
  static final KeyedCommand BY_SLOT = new KeyedCommand(Target.SLOT);

  /** For those whose arguments name no key, or none that can be found. */
  private static final FanOut ANY_SHARD = new FanOut(ShardCoverage.ANY);

  private final Target target;

  private KeyedCommand(Target target) {
    this.target = target;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    Route.Local route = request.route();
    if (route == null) {
      ANY_SHARD.run(session, request);
    } else {
      session.shards().submit(request, route, null);
    }
  }

  /** What a request hears whose slot is not served here. */
  static Reply elsewhere(ClientRequest request, Route route) {
    return route instanceof Route.Moved && request.entry().target() == Target.SLOT
        ? nothing(request)
        : Refusals.of(route);
  }

  /** What a command that names a slot finds where this node does not lead it: no keys. */
  static Reply nothing(ClientRequest request) {
    return request.entry().command().fullName().equals("cluster|countkeysinslot")
        ? Reply.ZERO
        : Reply.EMPTY_ARRAY;
  }

  @Override
  public Target target() {
    return target;
  }

  @Override
  public Turn turn() {
    return Turn.AT_ONCE;
  }
}
