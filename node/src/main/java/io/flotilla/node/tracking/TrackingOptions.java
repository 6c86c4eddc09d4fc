package io.flotilla.node.tracking;

import io.flotilla.node.session.Clients;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What CLIENT TRACKING was told.
 *
 * @param redirect the client that is told instead; 0 for none
 * @param broadcast whether all changes under the prefixes are told, whatever was read
 * @param optIn whether only reads behind CLIENT CACHING YES are kept
 * @param optOut whether reads behind CLIENT CACHING NO are not kept
 * @param noLoop whether the client's own changes are left out
 * @param prefixes Latin-1 text, one char a byte
 */
record TrackingOptions(
    long redirect,
    boolean broadcast,
    boolean optIn,
    boolean optOut,
    boolean noLoop,
    List<String> prefixes) {
  /** Of one client: they are compared in pairs, on its event loop. */
  private static final int MOST_PREFIXES = 1024;

  /**
   * Reads the arguments behind ON or OFF.
   *
   * @throws CommandException in Redis's words
   */
  static TrackingOptions parse(byte[][] argv, Clients clients) {
    Arguments arguments = new Arguments(argv);
    long redirect = 0;
    Set<String> words = new HashSet<>();
    List<String> prefixes = new ArrayList<>();
    for (int i = 3; i < argv.length; i++) {
      String word = Ascii.text(argv[i]).toUpperCase(Locale.ROOT);
      boolean hasValue = i + 1 < argv.length;
      if (word.equals("REDIRECT") && hasValue) {
        refuseIf(redirect != 0, "A client can only redirect to a single other client");
        redirect = arguments.integer(++i);
        refuseIf(
            clients.find(redirect) == null, "The client ID you want redirect to does not exist");
      } else if (word.equals("PREFIX") && hasValue) {
        prefixes.add(Ascii.text(argv[++i]));
      } else if (Set.of("BCAST", "OPTIN", "OPTOUT", "NOLOOP").contains(word)) {
        words.add(word);
      } else {
        throw arguments.syntaxError();
      }
    }
    return new TrackingOptions(
        redirect,
        words.contains("BCAST"),
        words.contains("OPTIN"),
        words.contains("OPTOUT"),
        words.contains("NOLOOP"),
        prefixes);
  }

  /**
   * What is in force when these follow on those before: prefixes add up, the rest is replaced.
   *
   * @param before null if tracking was off
   * @throws CommandException if they do not go together
   */
  TrackingOptions after(@Nullable TrackingOptions before) {
    refuseIf(!broadcast && !prefixes.isEmpty(), "PREFIX option requires BCAST mode to be enabled");
    String offFirst =
        " before disabling tracking for this client, and then re-enabling it with a different mode.";
    refuseIf(
        before != null && before.broadcast != broadcast,
        "You can't switch BCAST mode on/off" + offFirst);
    refuseIf(broadcast && (optIn || optOut), "OPTIN and OPTOUT are not compatible with BCAST");
    refuseIf(optIn && optOut, "You can't specify both OPTIN mode and OPTOUT mode");
    refuseIf(
        before != null && ((optIn && before.optOut) || (optOut && before.optIn)),
        "You can't switch OPTIN/OPTOUT mode" + offFirst);
    List<String> existing = before == null ? List.of() : before.prefixes;
    refuseIf(
        existing.size() + prefixes.size() > MOST_PREFIXES,
        "a client can track " + MOST_PREFIXES + " prefixes at most");
    Set<String> overlapping = overlapping(existing, prefixes);
    for (int i = 0; i < prefixes.size(); i++) {
      String prefix = prefixes.get(i);
      if (overlapping.contains(prefix)) {
        refuseOverlap(prefix, existing, "an existing");
        refuseOverlap(prefix, prefixes.subList(i + 1, prefixes.size()), "another provided");
      }
    }
    Set<String> all = new TreeSet<>(existing);
    all.addAll(broadcast && prefixes.isEmpty() ? List.of("") : prefixes);
    return new TrackingOptions(redirect, broadcast, optIn, optOut, noLoop, List.copyOf(all));
  }

  /** The prefixes that overlap another. In sorted order, a prefix precedes its extensions. */
  private static Set<String> overlapping(List<String> existing, List<String> added) {
    Set<String> overlapping = new TreeSet<>();
    String shortest = null;
    for (String prefix : Stream.concat(existing.stream(), added.stream()).sorted().toList()) {
      if (shortest != null && prefix.startsWith(shortest)) {
        overlapping.add(shortest);
        overlapping.add(prefix);
      } else {
        shortest = prefix;
      }
    }
    return overlapping;
  }

  private static void refuseOverlap(String prefix, List<String> others, String which) {
    for (String other : others) {
      if (prefix.startsWith(other) || other.startsWith(prefix)) {
        String words =
            "ERR Prefix '%s' overlaps with %s prefix '%s'. Prefixes for a single client must not overlap."
                .formatted(prefix, which, other);
        throw new CommandException(words.replace('\r', ' ').replace('\n', ' '));
      }
    }
  }

  private static void refuseIf(boolean wrong, String words) {
    if (wrong) {
      throw new CommandException("ERR " + words);
    }
  }
}
