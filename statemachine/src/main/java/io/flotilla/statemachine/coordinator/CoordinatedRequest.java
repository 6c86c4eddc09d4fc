package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/**
 * A client's request for the {@link Coordinator}.
 *
 * @param items one command or transaction, or the commands of a pipeline
 * @param watchShards the shard that issued the token of each watched key, in the order of the items
 * @param observer receives the calls, denials and log lines of scripts, and supplies subscriber
 *     counts and node replies. It is called on the coordinator's thread, for every attempt
 */
public record CoordinatedRequest(
    Kind kind, List<Item> items, List<ShardId> watchShards, Observer observer) {
  /** Whether it is a group of several items. */
  boolean isGroup() {
    return kind == Kind.GROUP && items.size() > 1;
  }

  /** How the items run. */
  public enum Kind {
    /** One command or transaction that does not block. */
    ORDINARY,
    /**
     * The same, after its shard has undone it. It is declined if it exceeds a limit before it uses
     * another shard, because the limits of one shard are higher.
     */
    REDIRECTED,
    /** One command that blocks if it finds nothing. */
    BLOCKING,
    /** Commands with keys that neither block nor run scripts, and may run one by one instead. */
    PIPELINE,
    /** Requests of any clients, of which none waits for data. They too may run one by one. */
    GROUP
  }

  /**
   * A {@link BatchItem.Single} or {@link BatchItem.Transaction}, and the scope in which it starts.
   *
   * @param followsPrevious whether its client has sent the previous item, and needs their order
   */
  public record Item(Scope scope, BatchItem item, boolean followsPrevious) {
    /** The only item of its client. */
    public Item(Scope scope, BatchItem item) {
      this(scope, item, false);
    }

    /** Its reply if it fails as a whole. */
    Reply replyFor(Reply.Error error) {
      return item instanceof BatchItem.Transaction ? RedisErrors.execAbort(error) : error;
    }
  }

  /** Observes a request's scripts. */
  public interface Observer extends StateMachineObserver {
    /** Called before each attempt. The calls reported since the previous one had no effect. */
    default void attemptStarted() {}

    /** The observer of the item at this position. */
    default StateMachineObserver ofItem(int position) {
      return this;
    }
  }
}
