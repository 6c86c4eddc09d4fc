package io.flotilla.node.sentinel;

import io.flotilla.node.resp.Connection;
import io.flotilla.node.session.stats.SessionCounters;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The connected clients of a Sentinel, with CLIENT LIST and CLIENT KILL. Thread-safe. */
final class SentinelClients {
  /** Leaves room below the limit on a client's unread replies. */
  private static final long MAX_LIST_BYTES = SentinelSession.MAX_OUTPUT_BYTES / 2;

  /** Limited because every filter is evaluated for every client. */
  private static final int MAX_FILTERS = 64;

  final SessionCounters counters = new SessionCounters();

  private final Map<Long, SentinelSession> sessions = new ConcurrentSkipListMap<>();

  synchronized boolean admit(SentinelSession session, int maxClients) {
    boolean fits = sessions.size() < maxClients;
    if (fits) {
      sessions.put(session.id(), session);
    }
    (fits ? counters.connections : counters.rejectedConnections).increment();
    return fits;
  }

  void remove(SentinelSession session) {
    if (sessions.remove(session.id()) != null) {
      counters.bytesIn.add(session.connection().bytesIn());
      counters.bytesOut.add(session.connection().bytesOut());
    }
  }

  List<SentinelSession> all() {
    return List.copyOf(sessions.values());
  }

  /** Runs CLIENT LIST with the arguments after its name. */
  Reply list(List<String> filters) {
    Predicate<SentinelSession> filter = each -> true;
    if (filters.size() > 1 && filters.getFirst().equalsIgnoreCase("id")) {
      Set<Long> ids =
          filters.stream()
              .skip(1)
              .map(id -> id(id, "ERR Invalid client ID"))
              .collect(Collectors.toSet());
      filter = each -> ids.contains(each.id());
    } else if (filters.size() == 2 && filters.getFirst().equalsIgnoreCase("type")) {
      filter = ofType(filters.getLast());
    } else if (!filters.isEmpty()) {
      return RedisErrors.SYNTAX;
    }
    return lines(all().stream().filter(filter).toList());
  }

  static Reply lines(List<SentinelSession> clients) {
    StringBuilder lines = new StringBuilder();
    for (SentinelSession each : clients) {
      if (lines.append(each.description()).append('\n').length() > MAX_LIST_BYTES) {
        return Reply.error("ERR the list is too long for the Sentinel port; filter by TYPE or ID");
      }
    }
    return new Reply.Verbatim("txt", Ascii.bytes(lines.toString()));
  }

  /** Runs CLIENT KILL with the arguments after its name. */
  Reply kill(SentinelSession caller, List<String> filters) {
    if (filters.size() == 1) {
      return close(filter("addr", filters.getFirst())) == 0
          ? Reply.error("ERR No such client")
          : Reply.OK;
    }
    if (filters.size() % 2 != 0 || filters.size() > 2 * MAX_FILTERS) {
      return RedisErrors.SYNTAX;
    }
    Predicate<SentinelSession> filter = each -> true;
    boolean skipMe = true;
    for (int i = 0; i < filters.size(); i += 2) {
      String value = filters.get(i + 1);
      if (filters.get(i).equalsIgnoreCase("skipme") && value.matches("(?i)yes|no")) {
        skipMe = value.equalsIgnoreCase("yes");
      } else {
        filter = filter.and(filter(filters.get(i), value));
      }
    }
    return Reply.integer(close(skipMe ? filter.and(each -> each.id() != caller.id()) : filter));
  }

  private int close(Predicate<SentinelSession> filter) {
    List<Connection> selected =
        all().stream().filter(filter).map(SentinelSession::connection).toList();
    selected.forEach(each -> each.loop().execute(each::closeAfterReplies));
    return selected.size();
  }

  private static Predicate<SentinelSession> filter(String name, String value) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "id" -> {
        long id = id(value, "ERR client-id should be greater than 0");
        yield each -> each.id() == id;
      }
      case "addr" -> each -> each.connection().remote().equals(value);
      case "laddr" -> each -> each.connection().local().equals(value);
      case "user" -> each -> each.user().equals(value);
      case "type" -> ofType(value);
      default -> throw new CommandException(RedisErrors.SYNTAX);
    };
  }

  private static Predicate<SentinelSession> ofType(String type) {
    return switch (type.toLowerCase(Locale.ROOT)) {
      case "normal" -> each -> each.subscriptions().isEmpty();
      case "pubsub" -> each -> !each.subscriptions().isEmpty();
      case "master", "replica", "slave" -> each -> false;
      default -> throw new CommandException("ERR Unknown client type '" + type + "'");
    };
  }

  private static long id(String text, String error) {
    if (!Integers.isStrict(Ascii.bytes(text))) {
      throw new CommandException(error);
    }
    return Long.parseLong(text);
  }
}
