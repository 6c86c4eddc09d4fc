package io.flotilla.node.commands;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.ClientFilter;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Errors;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The filters of CLIENT LIST and CLIENT KILL: Redis's, and those that Valkey has added. A client is
 * chosen if all hold; {@code NOT-} before a word turns it round.
 */
final class ClientChoice {
  private static final String NOT = "NOT-";

  /** Each is held against every client. */
  private static final int MAX_FILTERS = 64;

  private ClientChoice() {}

  /** Whom CLIENT LIST means; throws a {@link CommandException} in Redis's words. */
  static Predicate<Session> listed(Session asker, byte[][] argv) {
    return chosen(asker, argv, false);
  }

  /** The same for CLIENT KILL, which spares who asks unless he says otherwise. */
  static Predicate<Session> killed(Session asker, byte[][] argv) {
    return chosen(asker, argv, true);
  }

  private static Predicate<Session> chosen(Session asker, byte[][] argv, boolean kills) {
    Predicate<Session> wanted = each -> true;
    boolean skipMe = kills;
    Deque<byte[]> words = new ArrayDeque<>(Arrays.asList(argv).subList(2, argv.length));
    for (int count = 0; !words.isEmpty(); count++) {
      String word = Words.upper(words.remove());
      if (words.isEmpty() || count == MAX_FILTERS) {
        throw new CommandException(Errors.SYNTAX);
      }
      if (word.equals("SKIPME")) {
        skipMe = isYes(words.remove());
        continue;
      }
      boolean negated = word.startsWith(NOT);
      String name = negated ? word.substring(NOT.length()) : word;
      Predicate<Session> one =
          name.equals("ID") ? ids(words, kills) : filter(asker, name, words.remove());
      wanted = wanted.and(negated ? one.negate() : one);
    }
    return skipMe ? wanted.and(each -> each.id() != asker.id()) : wanted;
  }

  /** Takes numbers up to the next filter. */
  private static Predicate<Session> ids(Deque<byte[]> words, boolean kills) {
    Set<Long> ids = new HashSet<>();
    do {
      byte[] word = words.remove();
      ids.add(
          kills
              ? positive(word, "ERR client-id should be greater than 0")
              : number(word, "ERR Invalid client ID"));
    } while (!words.isEmpty()
        && (Words.integer(words.element()) != null || (!kills && words.size() == 1)));
    return each -> ids.contains(each.id());
  }

  private static Predicate<Session> filter(Session asker, String name, byte[] value) {
    ClientFilter ofFeature = asker.front().book().clientFilters().get(name);
    if (ofFeature != null) {
      return ofFeature.choose(value);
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
      case "TYPE" -> {
        ClientType type = type(value);
        yield each -> each.client().type() == type;
      }
      case "MAXAGE" -> {
        long seconds = positive(value, "ERR maxage should be greater than 0");
        yield each -> each.client().ageSeconds() >= seconds;
      }
      case "IDLE" -> {
        long seconds = positive(value, "ERR idle should be greater than 0");
        yield each -> each.client().idleSeconds() >= seconds;
      }
      case "DB" -> {
        long database = number(value, "ERR DB is not an integer or out of range");
        yield each -> database == 0;
      }
      default -> throw new CommandException(Errors.SYNTAX);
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
      String has = ClientList.description(each, 0).flags();
      return Arrays.stream(letters).allMatch(letter -> has.indexOf(letter) >= 0);
    };
  }

  private static long number(byte[] value, String otherwise) {
    Long number = Words.integer(value);
    if (number == null) {
      throw new CommandException(otherwise);
    }
    return number;
  }

  private static long positive(byte[] value, String otherwise) {
    long number = number(value, otherwise);
    if (number < 1) {
      throw new CommandException(otherwise);
    }
    return number;
  }

  private static ClientType type(byte[] value) {
    return switch (Words.upper(value)) {
      case "NORMAL" -> ClientType.NORMAL;
      case "MASTER" -> ClientType.MASTER;
      case "SLAVE", "REPLICA" -> ClientType.REPLICA;
      case "PUBSUB" -> ClientType.PUBSUB;
      default -> throw new CommandException("ERR Unknown client type '" + Ascii.text(value) + "'");
    };
  }

  private static boolean isYes(byte[] word) {
    return switch (Ascii.text(word).toLowerCase(Locale.ROOT)) {
      case "yes" -> true;
      case "no" -> false;
      default -> throw new CommandException(Errors.SYNTAX);
    };
  }
}
