package io.flotilla.node.session;

import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.reply.Reply;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The {@link LimitCheck}s of one transaction, and their result. Confined to its loop. */
public final class TransactionLimits {
  /** State that the checks of several commands share. */
  public interface Part {
    /**
     * Finishes after the last command's check. The callback gets OK or the error that aborts the
     * transaction, on the connection's loop.
     */
    default void finish(Consumer<Reply> callback) {
      callback.accept(Reply.OK);
    }

    /** Releases what it holds, because the transaction has ended. */
    default void close() {}
  }

  private final Map<Class<?>, Part> parts = new LinkedHashMap<>();
  private int database;
  private int unfinishedParts;
  private Reply.@Nullable Error rejection;

  private TransactionLimits(int database) {
    this.database = database;
  }

  /**
   * Starts the checks, or returns null if there are none. A single command needs none, because it
   * has no effect if it fails. The session is rechecked when they are no longer pending.
   *
   * <p>Commands that the ACL will deny are checked too, or the result would reveal whether a queued
   * AUTH is valid.
   */
  static @Nullable TransactionLimits start(
      Session session, ClientRequest exec, List<ClientRequest> commands) {
    if (commands.size() < 2 || !hasCheck(commands)) {
      return null;
    }
    TransactionLimits limits = new TransactionLimits(exec.database());
    for (int i = 0; i < commands.size() && limits.rejection == null; i++) {
      if (commands.get(i).errorInExec() == null) {
        limits.check(session, commands.get(i));
      }
    }
    if (limits.rejection == null) {
      limits.finishParts(session);
    }
    return limits;
  }

  private static boolean hasCheck(List<ClientRequest> commands) {
    for (ClientRequest each : commands) {
      if (!each.entry().limitChecks().isEmpty()) {
        return true;
      }
    }
    return false;
  }

  private void check(Session session, ClientRequest queued) {
    if (session.isPlain() && PlainTransactionRoute.isSelect(queued.entry())) {
      int selected = DatabaseArguments.parse(queued.arguments()[1]);
      database = selected >= 0 ? selected : database;
    }
    try {
      queued.entry().limitChecks().forEach(each -> each.check(session, queued, this));
    } catch (CommandException e) {
      rejection = e.isLimit() ? e.reply() : null;
    }
  }

  private void finishParts(Session session) {
    unfinishedParts = parts.size();
    for (Part part : parts.values()) {
      part.finish(result -> {
        if (rejection == null && result instanceof Reply.Error error) {
          rejection = error;
        }
        if (--unfinishedParts == 0) {
          session.scheduleRecheck();
        }
      });
    }
  }

  /** Returns the transaction's part of this class, which the first call creates. */
  public <T extends Part> T part(Class<T> type, Supplier<T> factory) {
    return type.cast(parts.computeIfAbsent(type, any -> factory.get()));
  }

  /** The part of this class; null if no check has created it. */
  public <T extends Part> @Nullable T partIfUsed(Class<T> type) {
    return type.cast(parts.get(type));
  }

  /** The database that will be selected when the command that is being checked runs. */
  public int database() {
    return database;
  }

  boolean isPending() {
    return unfinishedParts > 0;
  }

  /** The reason to abort the transaction; null if there is none. */
  Reply.@Nullable Error rejection() {
    return rejection;
  }

  void close() {
    parts.values().forEach(Part::close);
  }
}
