package io.flotilla.node.tracking;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The options of CLIENT TRACKING.
 *
 * @param redirect the ID of the client that receives the invalidations instead; 0 for none
 * @param broadcast whether all changes under the prefixes are reported, regardless of what was read
 * @param optIn whether only reads after CLIENT CACHING YES are tracked
 * @param optOut whether reads after CLIENT CACHING NO are not tracked
 * @param noLoop whether the client's own changes are not reported
 * @param prefixes Latin-1 strings, one char per byte
 */
record TrackingOptions(
    long redirect,
    boolean broadcast,
    boolean optIn,
    boolean optOut,
    boolean noLoop,
    List<String> prefixes) {
  static final String NO_TARGET = "The client ID you want redirect to does not exist";

  /** Limit per client, because prefixes are sorted on a loop that carries Raft's heartbeats. */
  private static final int MAX_PREFIXES = 1024;

  /**
   * Parses the arguments after ON or OFF.
   *
   * @throws CommandException with Redis's error text
   */
  static TrackingOptions parse(byte[][] argv, LongPredicate mayExist) {
    Arguments arguments = new Arguments(argv);
    long redirect = 0;
    Set<String> flags = new HashSet<>();
    List<String> prefixes = new ArrayList<>();
    for (int i = 3; i < argv.length; i++) {
      String option = Ascii.text(argv[i]).toUpperCase(Locale.ROOT);
      boolean hasValue = i + 1 < argv.length;
      if (option.equals("REDIRECT") && hasValue) {
        rejectIf(redirect != 0, "A client can only redirect to a single other client");
        redirect = arguments.integer(++i);
        rejectIf(!mayExist.test(redirect), NO_TARGET);
      } else if (option.equals("PREFIX") && hasValue) {
        prefixes.add(Ascii.text(argv[++i]));
      } else if (Set.of("BCAST", "OPTIN", "OPTOUT", "NOLOOP").contains(option)) {
        flags.add(option);
      } else {
        throw arguments.syntaxError();
      }
    }
    return new TrackingOptions(
        redirect,
        flags.contains("BCAST"),
        flags.contains("OPTIN"),
        flags.contains("OPTOUT"),
        flags.contains("NOLOOP"),
        prefixes);
  }

  /**
   * Merges these options with the previous ones: prefixes accumulate, and everything else is
   * replaced.
   *
   * @param before null if tracking was off
   * @throws CommandException if the options conflict
   */
  TrackingOptions mergeWith(@Nullable TrackingOptions before) {
    rejectIf(!broadcast && !prefixes.isEmpty(), "PREFIX option requires BCAST mode to be enabled");
    String offFirst =
        " before disabling tracking for this client, and then re-enabling it with a different mode.";
    rejectIf(
        before != null && before.broadcast != broadcast,
        "You can't switch BCAST mode on/off" + offFirst);
    rejectIf(broadcast && (optIn || optOut), "OPTIN and OPTOUT are not compatible with BCAST");
    rejectIf(optIn && optOut, "You can't specify both OPTIN mode and OPTOUT mode");
    rejectIf(
        before != null && ((optIn && before.optOut) || (optOut && before.optIn)),
        "You can't switch OPTIN/OPTOUT mode" + offFirst);
    List<String> existing = before == null ? List.of() : before.prefixes;
    checkPrefixCount(existing.size() + prefixes.size());
    Set<String> overlapping = overlapping(existing, prefixes);
    for (int i = 0; i < prefixes.size(); i++) {
      String prefix = prefixes.get(i);
      if (overlapping.contains(prefix)) {
        rejectOverlap(prefix, existing, "an existing");
        rejectOverlap(prefix, prefixes.subList(i + 1, prefixes.size()), "another provided");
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

  private static void rejectOverlap(String prefix, List<String> others, String which) {
    for (String other : others) {
      if (prefix.startsWith(other) || other.startsWith(prefix)) {
        String message =
            "ERR Prefix '%s' overlaps with %s prefix '%s'. Prefixes for a single client must not overlap."
                .formatted(prefix, which, other);
        throw new CommandException(message.replace('\r', ' ').replace('\n', ' '));
      }
    }
  }

  static void checkPrefixCount(int count) {
    if (count > MAX_PREFIXES) {
      throw CommandException.ofLimit(
          "ERR a client can track at most " + MAX_PREFIXES + " prefixes");
    }
  }

  private static void rejectIf(boolean invalid, String message) {
    if (invalid) {
      throw new CommandException("ERR " + message);
    }
  }
}
