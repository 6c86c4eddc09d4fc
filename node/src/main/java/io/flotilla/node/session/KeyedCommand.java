package io.flotilla.node.session;

import io.flotilla.node.routing.Route;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** Runs a command on the shard of its keys, as most commands do. */
final class KeyedCommand implements CommandRunner {
  static final KeyedCommand BY_KEYS = new KeyedCommand(Target.KEYS);

  /** For commands that take a slot instead of a key. */
  static final KeyedCommand BY_SLOT = new KeyedCommand(Target.SLOT);

  /** For requests whose arguments contain no key, or none that can be located. */
  private static final ShardFanOut ANY_SHARD = new ShardFanOut(ReplyMerge.NONE);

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
      session.shards().submitRouted(request, route, null);
    }
  }

  /** The reply to a request whose slot is not served here. */
  static Reply notServedReply(ClientRequest request, Route route) {
    return route instanceof Route.Moved && request.entry().target() == Target.SLOT
        ? emptyReply(request)
        : ErrorReplies.of(route);
  }

  /** The empty reply to a slot command when this node does not lead the slot. */
  static Reply emptyReply(ClientRequest request) {
    return ShardReplies.merge(request.entry().command().merge(), List.of(), request.arguments());
  }

  @Override
  public Target target() {
    return target;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IMMEDIATE;
  }
}
