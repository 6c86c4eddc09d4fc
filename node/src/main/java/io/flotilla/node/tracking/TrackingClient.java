package io.flotilla.node.tracking;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientMemory;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Errors;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One connection's tracking: its options, and which of its requests it keeps the replies of.
 *
 * <p>Threads: the connection's loop, but for {@link #describe}.
 */
final class TrackingClient implements SessionFeature {
  private final Session session;
  private final TrackingTable table;

  /** Null while tracking is off. */
  private volatile @Nullable TrackingOptions options;

  private volatile Invalidations invalidations;

  /** Whether CLIENT CACHING has made an exception of the next command or transaction. */
  private boolean excepted;

  /** The number of the request that was looked at last. */
  private long lastRequest;

  private boolean wasInMulti;
  private long prefixBytes;

  TrackingClient(Session session, TrackingTable table) {
    this.session = session;
    this.table = table;
    this.invalidations = new Invalidations(session, 0);
  }

  /** CLIENT TRACKING. */
  Reply track(Arguments arguments, TrackingOptions given) {
    if (arguments.is(2, "OFF")) {
      reset();
      return Reply.OK;
    }
    if (!arguments.is(2, "ON")) {
      return Errors.SYNTAX;
    }
    TrackingOptions next = given.after(options);
    Invalidations way = new Invalidations(session, next.redirect());
    if (!table.maybeEnter(session, next, way)) {
      return Reply.error("ERR too many tracked prefixes on this node (client.tracking-mebibytes)");
    }
    if (session.isInTransaction()) {
      way.ofAll(); // the transaction's reads have run before this, unnoted
    }
    options = next;
    prefixBytes =
        next.prefixes().stream()
            .mapToLong(prefix -> prefix.length() + ClientMemory.AROUND_A_NAME_BYTES)
            .sum();
    invalidations = way;
    return Reply.OK;
  }

  /** CLIENT CACHING. */
  Reply caching(Arguments arguments) {
    TrackingOptions now = options;
    if (now == null) {
      return Reply.error(
          "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
    }
    boolean yes = arguments.is(2, "YES");
    if (!yes && !arguments.is(2, "NO")) {
      return Errors.SYNTAX;
    }
    if (yes ? !now.optIn() : !now.optOut()) {
      return Reply.error(
          "ERR CLIENT CACHING %s is only valid when tracking is enabled in %s mode."
              .formatted(yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT"));
    }
    excepted |= !session.isInTransaction();
    return Reply.OK;
  }

  /**
   * Marks a request whose reply the client keeps. As in Redis an exception outlasts other CLIENT
   * commands and a whole transaction, and is used up by anything else, even by what is refused.
   */
  void mark(ClientRequest request) {
    TrackingOptions now = options;
    long sinceLast = session.requests() - lastRequest;
    if (now == null || sinceLast == 0) {
      return; // a request that had to wait comes by again
    }
    lastRequest = session.requests();
    String name = request.entry().command().fullName();
    boolean inMulti = session.client().queuedCommands() >= 0;
    if (inMulti) {
      excepted |= now.optIn() && name.equals("client|caching"); // it will run behind the reads
    } else if (sinceLast > 1 || wasInMulti) {
      excepted = false;
    }
    wasInMulti = inMulti;
    request.cached(now.optIn() ? excepted : !(now.optOut() && excepted));
    excepted &= inMulti || name.equals("multi") || name.startsWith("client|");
  }

  /** CLIENT GETREDIR. */
  long redirect() {
    TrackingOptions now = options;
    return now == null ? -1 : now.redirect();
  }

  /** CLIENT TRACKINGINFO. */
  Reply info() {
    TrackingOptions now = options;
    return new Reply.Map(
        List.of(
            Reply.bulk("flags"),
            new Reply.Set(bulks(now == null ? List.of("off") : flags(now))),
            Reply.bulk("redirect"),
            Reply.integer(redirect()),
            Reply.bulk("prefixes"),
            Reply.array(bulks(now == null ? List.of() : now.prefixes()))));
  }

  private List<String> flags(TrackingOptions now) {
    List<String> flags = new ArrayList<>(List.of("on"));
    if (now.broadcast()) {
      flags.add("bcast");
    }
    if (now.optIn() || now.optOut()) {
      flags.add(now.optIn() ? "optin" : "optout");
      if (excepted) {
        flags.add(now.optIn() ? "caching-yes" : "caching-no");
      }
    }
    if (now.noLoop()) {
      flags.add("noloop");
    }
    if (invalidations.isBroken()) {
      flags.add("broken_redirect");
    }
    return flags;
  }

  private static List<Reply> bulks(List<String> texts) {
    return texts.stream().<Reply>map(text -> Reply.bulk(Ascii.bytes(text))).toList();
  }

  @Override
  public void reset() {
    table.leave(session);
    options = null;
    prefixBytes = 0;
    excepted = false;
  }

  @Override
  public long heldBytes() {
    return prefixBytes;
  }

  @Override
  public void leaving() {
    reset();
  }

  @Override
  public void closed() {
    reset();
  }

  @Override
  public void describe(ClientDescription client) {
    TrackingOptions now = options;
    if (now != null) {
      client.flag('t').set("redir", now.redirect());
      if (now.broadcast()) {
        client.flag('B');
      }
      if (invalidations.isBroken()) {
        client.flag('R');
      }
    }
  }
}
