package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import java.util.List;

/**
 * A client's request for the {@link Coordinator}.
 *
 * @param items one command or transaction, or the commands of a pipeline
 * @param watchShards for a transaction, the shard that issued the token of each watched key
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
    /** One command that blocks if it finds nothing. */
    BLOCKING,
    /** Commands with keys that neither block nor run scripts, and may run one by one instead. */
    PIPELINE,
    /** Requests without WATCH that do not block, of any clients. They too may run one by one. */
    GROUP
  }

  /**
   * A {@link BatchItem.Single} or {@link BatchItem.Transaction}, and the scope in which it starts.
   */
  public record Item(Scope scope, BatchItem item) {}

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
