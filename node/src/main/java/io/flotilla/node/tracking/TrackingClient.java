package io.flotilla.node.tracking;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientMemory;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.node.session.TransactionLimits;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The tracking state of one connection: its options, and which of its requests it caches.
 *
 * <p>Confined to the connection's event loop, except for {@link #describe}.
 */
final class TrackingClient implements SessionFeature {
  private final Session session;
  private final TrackingTable table;

  private static final Reply TOO_MANY_PREFIXES =
      Reply.error("ERR too many tracked prefixes on this node; raise client.tracking-mebibytes");

  /** Null while tracking is off. */
  private volatile @Nullable TrackingOptions options;

  private volatile @Nullable Invalidations invalidations;

  /** Whether CLIENT CACHING has overridden the default for the next command or transaction. */
  private boolean cachingOverride;

  /** The number of the last request examined. */
  private long lastRequest;

  private boolean wasInMulti;
  private long prefixBytes;

  /** Whether {@link #beforeExec} has examined the running transaction. */
  private boolean execExamined;

  private boolean execUsesKeys;

  /** The options under which the running transaction's reads are tracked, if they are. */
  private @Nullable TrackingOptions execOptions;

  TrackingClient(Session session, TrackingTable table) {
    this.session = session;
    this.table = table;
  }

  /**
   * Registers the client ahead of a transaction whose first CLIENT TRACKING is at this position.
   * BCAST must wait, because it would send invalidations even if the transaction aborts.
   */
  void beforeExec(ClientRequest exec, List<ClientRequest> commands, int position) {
    if (execExamined) {
      return;
    }
    execExamined = true;
    execUsesKeys = commands.stream().anyMatch(each -> each.entry().isShardCommand());
    execOptions = options;
    byte[][] argv = commands.get(position).arguments();
    if (options != null
        || session.isClosing()
        || session.isClosed()
        || !new Arguments(argv).is(2, "ON")) {
      return;
    }
    TrackingOptions given;
    try {
      given = TrackingOptions.parse(argv, id -> true).mergeWith(null);
    } catch (CommandException reportedByExec) {
      return;
    }
    long redirect = given.redirect();
    Session target = redirect == 0 ? session : session.context().clients().find(redirect);
    if (target == null || given.broadcast()) {
      return;
    }
    Invalidations queue = new LocalInvalidations(session, target, redirect);
    sendTo(queue);
    if (tryRegister(given, queue)) {
      execOptions = given;
      exec.cached(
          commands.stream()
              .skip(position)
              .dropWhile(each ->
                  given.optIn() && !each.entry().command().fullName().equals("client|caching"))
              .anyMatch(each -> each.entry().isShardCommand()));
    }
  }

  /** The prefixes that a transaction adds, which must fit together. */
  private final class QueuedPrefixes implements TransactionLimits.Part {
    private final List<TrackingOptions> added = new ArrayList<>();
    private @Nullable TrackingOptions removed;
    private int count;

    QueuedPrefixes() {
      TrackingOptions current = options;
      count = current == null ? 0 : current.prefixes().size();
    }

    void add(byte[][] argv) {
      TrackingOptions given = TrackingOptions.parse(argv, id -> true);
      if (new Arguments(argv).is(2, "OFF")) {
        added.clear();
        removed = options;
        count = 0;
      } else if (given.broadcast()) {
        added.add(given);
        count += given.prefixes().size();
        TrackingOptions.checkPrefixCount(count);
      }
    }

    @Override
    public void finish(Consumer<Reply> callback) {
      callback.accept(table.hasCapacityFor(added, removed) ? Reply.OK : TOO_MANY_PREFIXES);
    }
  }

  /** Checks a queued CLIENT TRACKING before its transaction runs. */
  void checkLimits(byte[][] argv, TransactionLimits transaction) {
    transaction.part(QueuedPrefixes.class, QueuedPrefixes::new).add(argv);
  }

  @Override
  public void transactionEnded() {
    if (execExamined && options == null) {
      reset();
    }
    execExamined = false;
  }

  private boolean tryRegister(TrackingOptions next, Invalidations queue) {
    boolean registered = table.tryRegister(session, next, queue);
    if (registered && session.isPlain()) {
      session.trackAtLeaders();
    }
    return registered;
  }

  /** CLIENT TRACKING. Closes the destination unless it is used from now on. */
  Reply track(
      Arguments arguments, TrackingOptions given, Invalidations destination, boolean inExec) {
    try {
      return apply(arguments, given, destination, inExec);
    } catch (CommandException e) {
      return e.reply();
    } finally {
      if (!destination.equals(invalidations)) {
        destination.close();
      }
    }
  }

  private Reply apply(
      Arguments arguments, TrackingOptions given, Invalidations queue, boolean inExec) {
    if (arguments.is(2, "OFF") || session.isClosing()) {
      reset();
      return Reply.OK;
    }
    if (!arguments.is(2, "ON")) {
      return RedisErrors.SYNTAX;
    }
    TrackingOptions next = given.mergeWith(options);
    if (!tryRegister(next, queue)) {
      return TOO_MANY_PREFIXES;
    }
    options = next;
    prefixBytes =
        next.prefixes().stream()
            .mapToLong(prefix -> prefix.length() + ClientMemory.NAME_OVERHEAD_BYTES)
            .sum();
    if (inExec && execUsesKeys && !next.equals(execOptions)) {
      queue.invalidateAll(); // the transaction's reads have already run, untracked
    }
    sendTo(queue);
    return Reply.OK;
  }

  private void sendTo(@Nullable Invalidations destination) {
    Invalidations before = invalidations;
    invalidations = destination;
    if (before != null) {
      before.close();
    }
  }

  private boolean isBroken() {
    Invalidations current = invalidations;
    return current != null && current.isBroken();
  }

  /** CLIENT CACHING. */
  Reply caching(Arguments arguments) {
    TrackingOptions current = options;
    if (current == null) {
      return Reply.error(
          "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
    }
    boolean yes = arguments.is(2, "YES");
    if (!yes && !arguments.is(2, "NO")) {
      return RedisErrors.SYNTAX;
    }
    if (yes ? !current.optIn() : !current.optOut()) {
      return Reply.error(
          "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode."
              .formatted(yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT"));
    }
    cachingOverride |= !session.isInTransaction();
    return Reply.OK;
  }

  /**
   * Marks a request whose reply the client caches. As in Redis, a CLIENT CACHING override lasts
   * through other CLIENT commands and a whole transaction, and is consumed by any other command,
   * even a rejected one.
   */
  void mark(ClientRequest request) {
    TrackingOptions current = options;
    long sinceLast = session.requests() - lastRequest;
    if (current == null || sinceLast == 0) {
      return; // a request that had to wait passes through again
    }
    lastRequest = session.requests();
    String name = request.entry().command().fullName();
    boolean inMulti = session.client().queuedCommands() >= 0;
    if (inMulti) {
      cachingOverride |=
          current.optIn() && name.equals("client|caching"); // it will run after the reads
    } else if (sinceLast > 1 || wasInMulti) {
      cachingOverride = false;
    }
    wasInMulti = inMulti;
    request.cached(current.optIn() ? cachingOverride : !(current.optOut() && cachingOverride));
    cachingOverride &= inMulti || name.equals("multi") || name.startsWith("client|");
  }

  /** CLIENT GETREDIR. */
  long redirect() {
    TrackingOptions current = options;
    return current == null ? -1 : current.redirect();
  }

  /** CLIENT TRACKINGINFO. */
  Reply info() {
    TrackingOptions current = options;
    return new Reply.Map(
        List.of(
            Reply.bulk("flags"),
            new Reply.Set(bulks(current == null ? List.of("off") : flags(current))),
            Reply.bulk("redirect"),
            Reply.integer(redirect()),
            Reply.bulk("prefixes"),
            Reply.array(bulks(current == null ? List.of() : current.prefixes()))));
  }

  private List<String> flags(TrackingOptions current) {
    List<String> flags = new ArrayList<>(List.of("on"));
    if (current.broadcast()) {
      flags.add("bcast");
    }
    if (current.optIn() || current.optOut()) {
      flags.add(current.optIn() ? "optin" : "optout");
      if (cachingOverride) {
        flags.add(current.optIn() ? "caching-yes" : "caching-no");
      }
    }
    if (current.noLoop()) {
      flags.add("noloop");
    }
    if (isBroken()) {
      flags.add("broken_redirect");
    }
    return flags;
  }

  private static List<Reply> bulks(List<String> texts) {
    return texts.stream().<Reply>map(text -> Reply.bulk(Ascii.bytes(text))).toList();
  }

  @Override
  public void reset() {
    table.unregister(session);
    sendTo(null);
    options = null;
    execOptions = null;
    prefixBytes = 0;
    cachingOverride = false;
  }

  @Override
  public long heldBytes() {
    return prefixBytes;
  }

  @Override
  public void closing() {
    reset();
  }

  @Override
  public void closed() {
    reset();
  }

  @Override
  public void describe(ClientDescription client) {
    TrackingOptions current = options;
    if (current != null) {
      client.flag('t').set("redir", current.redirect());
      if (current.broadcast()) {
        client.flag('B');
      }
      if (isBroken()) {
        client.flag('R');
      }
    }
  }
}
