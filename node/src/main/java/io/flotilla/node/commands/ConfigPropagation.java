package io.flotilla.node.commands;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.clusterwide.PeerQueries.Query;
import io.flotilla.node.clusterwide.SharedValues;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.settings.ValueSyntax.BadValue;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes a plain client's CONFIG SET take effect on all nodes before it replies. Thread-safe. */
final class ConfigPropagation {
  private static final Logger log = LoggerFactory.getLogger(ConfigPropagation.class);
  private static final String PREFIX = "config/";
  private static final String PASSWORD_HASH = "requirepass-hash";
  private static final Executor POLL = CompletableFuture.delayedExecutor(2, TimeUnit.MILLISECONDS);

  private final ConfigParameters parameters;
  private final PeerQueries queries;
  private final SharedValues shared;

  ConfigPropagation(ConfigParameters parameters, PeerQueries queries, SharedValues shared) {
    this.parameters = parameters;
    this.queries = queries;
    this.shared = shared;
    shared.subscribe(PREFIX, this::apply);
    shared.subscribe(
        PASSWORD_HASH,
        (context, name, hash) -> context.registry().authenticator().expectRequirepass(hash));
    queries.serve(
        Query.SETTINGS_APPLIED,
        request -> {
          CompletableFuture<List<byte[]>> done = new CompletableFuture<>();
          poll(request.context(), PeerQueries.number(request.argv()[0]), done);
          return done.completeOnTimeout(
              List.of(), queries.timeout().toNanos(), TimeUnit.NANOSECONDS);
        });
  }

  /** Applies validated per-node parameters: on all nodes for a plain client, else on this one. */
  void set(Session session, Map<String, String> values, ReplyCallback later) {
    SessionContext context = session.context();
    if (session.isPlain() && !values.isEmpty()) {
      values.forEach((name, value) ->
          shared.put(
              context,
              PREFIX + parameters.mainName(name),
              parameters.valueAfter(context, name, value)));
      shared.spread(session, later);
    } else {
      values.forEach((name, value) -> parameters.apply(context, name, value));
      later.complete(Reply.OK);
    }
  }

  /**
   * For a plain client, waits until the other nodes have the cluster settings that this one has.
   */
  void awaitSettings(Session session, ReplyCallback later) {
    byte[][] version = {PeerQueries.element(settingsVersion(session.context()))};
    queries.askAll(session, Query.SETTINGS_APPLIED, version, answers -> Reply.OK, later);
  }

  /** Sets {@code requirepass}. Blocks. The other nodes receive its hash a little later. */
  void setPassword(SessionContext context, String password) {
    shared.put(context, PASSWORD_HASH, context.registry().authenticator().setRequirepass(password));
  }

  /** For a plain client, waits until the other nodes have that hash. */
  void awaitPassword(Session session, Runnable next) {
    if (session.isPlain()) {
      shared.spread(session, done -> next.run());
    } else {
      next.run();
    }
  }

  /** A node of a newer version may send a name or value that this one does not accept. */
  private void apply(SessionContext context, String name, String value) {
    try {
      if (parameters.exists(name) && parameters.isInMemory(name)) {
        parameters.apply(context, name, parameters.check(context, name, value));
      }
    } catch (BadValue e) {
      log.warn("ignoring a parameter from another node: name={} cause={}", name, e.getMessage());
    }
  }

  private static void poll(
      SessionContext context, long version, CompletableFuture<List<byte[]>> done) {
    if (settingsVersion(context) >= version) {
      done.complete(List.of());
    } else if (!done.isDone()) {
      POLL.execute(() -> poll(context, version, done));
    }
  }

  private static long settingsVersion(SessionContext context) {
    return context.router().table().view().settings().version();
  }
}
