package io.flotilla.node.commands;

import io.flotilla.node.clusterwide.PeerQueries;
import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientFilter;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.RedisErrors;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Parses the filters of CLIENT LIST and CLIENT KILL, including Valkey's additions. A client is
 * selected if all filters match; a {@code NOT-} prefix negates a filter.
 */
final class ClientSelector {
  private static final String NOT = "NOT-";

  /** Limited because every filter is evaluated for every client. */
  private static final int MAX_FILTERS = 64;

  private ClientSelector() {}

  /**
   * Parses the filters of CLIENT LIST. Throws a {@link CommandException} with Redis's error text.
   */
  static Predicate<Session> forList(PeerQueries.Request request) {
    return parse(request, false);
  }

  /** Parses the filters of CLIENT KILL, which skips the caller by default. */
  static Predicate<Session> forKill(PeerQueries.Request request) {
    return parse(request, true);
  }

  private static Predicate<Session> parse(PeerQueries.Request request, boolean isKill) {
    byte[][] argv = request.argv();
    Session caller = request.caller();
    Predicate<Session> matches = each -> true;
    boolean skipMe = isKill;
    Deque<byte[]> args = new ArrayDeque<>(Arrays.asList(argv).subList(2, argv.length));
    for (int count = 0; !args.isEmpty(); count++) {
      String arg = CommandUtils.upper(args.remove());
      if (args.isEmpty() || count == MAX_FILTERS) {
        throw new CommandException(RedisErrors.SYNTAX);
      }
      if (arg.equals("SKIPME")) {
        skipMe = isYes(args.remove());
        continue;
      }
      boolean negated = arg.startsWith(NOT);
      String name = negated ? arg.substring(NOT.length()) : arg;
      Predicate<Session> predicate =
          name.equals("ID") ? ids(args, isKill) : filter(request.context(), name, args.remove());
      matches = matches.and(negated ? predicate.negate() : predicate);
    }
    return skipMe && caller != null ? matches.and(each -> each.id() != caller.id()) : matches;
  }

  /** Consumes IDs up to the next filter. */
  private static Predicate<Session> ids(Deque<byte[]> args, boolean isKill) {
    Set<Long> ids = new HashSet<>();
    do {
      byte[] arg = args.remove();
      ids.add(
          isKill
              ? positive(arg, "ERR client-id should be greater than 0")
              : number(arg, "ERR Invalid client ID"));
    } while (!args.isEmpty()
        && (CommandUtils.integer(args.element()) != null || (!isKill && args.size() == 1)));
    return each -> ids.contains(each.id());
  }

  private static Predicate<Session> filter(SessionContext context, String name, byte[] value) {
    ClientFilter featureFilter = context.registry().clientFilters().get(name);
    if (featureFilter != null) {
      return featureFilter.choose(value);
    }
    String text = Ascii.text(value);
    return switch (name) {
      case "ADDR" -> each -> each.connection().remote().equals(text);
      case "LADDR" -> each -> each.connection().local().equals(text);
      case "IP" -> each -> host(each.connection().remote()).equals(text);
      case "NAME" -> each -> Arrays.equals(each.client().name(), value);
      case "LIB-NAME" -> each -> each.client().libraryName().equals(text);
      case "LIB-VER" -> each -> each.client().libraryVersion().equals(text);
      case "FLAGS" -> flags(text);
      case "CAPA" -> {
        if (!text.matches("r+")) {
          throw new CommandException("ERR Unknown capa found in the provided filter: " + text);
        }
        yield each -> each.client().hasRedirectCapability();
      }
      case "TYPE" -> {
        ClientType type = type(value);
        yield each -> each.client().type() == type;
      }
      case "MAXAGE" -> {
        long seconds = number(value, "ERR maxage is not an integer or out of range");
        if (seconds < 1) {
          throw new CommandException("ERR maxage should be greater than 0");
        }
        yield each -> each.client().ageSeconds() >= seconds;
      }
      case "IDLE" -> {
        long seconds = positive(value, "ERR idle should be greater than 0");
        yield each -> each.client().idleSeconds() >= seconds;
      }
      case "DB" -> {
        long database = number(value, "ERR DB is not an integer or out of range");
        yield each -> each.client().database() == database;
      }
      default -> throw new CommandException(RedisErrors.SYNTAX);
    };
  }

  private static String host(String address) {
    return address
        .substring(0, Math.max(0, address.lastIndexOf(':')))
        .replace("[", "")
        .replace("]", "");
  }

  private static Predicate<Session> flags(String text) {
    int[] letters = text.chars().distinct().toArray();
    if (letters.length == 0 || !Arrays.stream(letters).allMatch(ClientDescription::isFlag)) {
      throw new CommandException("ERR Unknown flags found in the provided filter");
    }
    return each -> {
      String clientFlags = ClientList.description(each, 0).flags();
      return Arrays.stream(letters).allMatch(letter -> clientFlags.indexOf(letter) >= 0);
    };
  }

  private static long number(byte[] value, String errorMessage) {
    Long number = CommandUtils.integer(value);
    if (number == null) {
      throw new CommandException(errorMessage);
    }
    return number;
  }

  private static long positive(byte[] value, String errorMessage) {
    long number = number(value, errorMessage);
    if (number < 1) {
      throw new CommandException(errorMessage);
    }
    return number;
  }

  private static ClientType type(byte[] value) {
    return switch (CommandUtils.upper(value)) {
      case "NORMAL" -> ClientType.NORMAL;
      case "MASTER" -> ClientType.MASTER;
      case "SLAVE", "REPLICA" -> ClientType.REPLICA;
      case "PUBSUB" -> ClientType.PUBSUB;
      default -> throw new CommandException("ERR Unknown client type '" + Ascii.text(value) + "'");
    };
  }

  private static boolean isYes(byte[] arg) {
    return switch (Ascii.text(arg).toLowerCase(Locale.ROOT)) {
      case "yes" -> true;
      case "no" -> false;
      default -> throw new CommandException(RedisErrors.SYNTAX);
    };
  }
}
