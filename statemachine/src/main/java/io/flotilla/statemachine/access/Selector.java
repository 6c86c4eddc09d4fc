package io.flotilla.statemachine.access;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Flag;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.command.KeyUses;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Commands, keys and channels that a user may use together. Changed only while it is read from its
 * words, whose chars are bytes.
 */
public final class Selector {
  private static final Pattern KEY_RULE =
      Pattern.compile("~(.*)|%(R|W|RW|WR)(?:~(.*))?", Pattern.CASE_INSENSITIVE | Pattern.DOTALL);

  /** Finding one argument's key flags, in the steps of {@link CheckBudget}. */
  private static final long STEPS_PER_ARGUMENT = 4;

  private record KeyPattern(Glob glob, boolean read, boolean write) {
    String mark() {
      return read && write ? "~" : read ? "%R~" : "%W~";
    }
  }

  private final CommandRules commands = new CommandRules();
  private final Map<String, KeyPattern> keys = new LinkedHashMap<>();
  private final Map<String, Glob> channels = new LinkedHashMap<>();
  private boolean allKeys;
  private boolean allChannels;

  /** One that allows nothing but what these words say; see {@link #take}. */
  public static Selector of(String words, @Nullable Predicate<String> isCommand) {
    Selector selector = new Selector();
    for (String word : words.split(" ", -1)) {
      if (!word.isEmpty()) {
        selector.take(word, isCommand);
      }
    }
    return selector;
  }

  /** Whether a name or a rule could not stand as one word in a line. */
  public static boolean hasSpaces(String word) {
    return word.chars().anyMatch(c -> c == 0 || c == ' ' || (c >= '\t' && c <= '\r'));
  }

  /**
   * Takes one more rule.
   *
   * @param isCommand knows the full names of commands; null for rules that were checked when they
   *     were given
   * @throws RuleException if it is none
   */
  public void take(String word, @Nullable Predicate<String> isCommand) {
    if (hasSpaces(word)) {
      throw RuleException.syntax();
    }
    String lower = word.toLowerCase(Locale.ROOT);
    switch (lower) {
      case "allkeys", "~*", "resetkeys" -> {
        keys.clear();
        allKeys = !lower.equals("resetkeys");
      }
      case "allchannels", "&*", "resetchannels" -> {
        channels.clear();
        allChannels = !lower.equals("resetchannels");
      }
      case "allcommands" -> commands.add("+@all", isCommand);
      case "nocommands" -> commands.add("-@all", isCommand);
      default -> {
        switch (word.charAt(0)) {
          case '+', '-' -> commands.add(lower, isCommand);
          case '&' -> addChannel(word.substring(1));
          default -> addKey(word);
        }
      }
    }
  }

  private void addKey(String word) {
    Matcher rule = KEY_RULE.matcher(word);
    if (!rule.matches()) {
      throw RuleException.syntax();
    }
    if (allKeys) {
      throw behindAll("keys", "patterns");
    }
    String modes = rule.group(2) == null ? "RW" : rule.group(2).toUpperCase(Locale.ROOT);
    String pattern = Objects.requireNonNullElse(rule.group(rule.group(2) == null ? 1 : 3), "");
    KeyPattern before = keys.get(pattern);
    boolean read = modes.contains("R") || (before != null && before.read());
    boolean write = modes.contains("W") || (before != null && before.write());
    if (read && write && pattern.equals("*")) {
      take("allkeys", null); // as its words will be read
    } else {
      keys.put(pattern, new KeyPattern(new Glob(Ascii.bytes(pattern)), read, write));
    }
  }

  private void addChannel(String pattern) {
    if (allChannels) {
      throw behindAll("channels", "channels");
    }
    channels.put(pattern, new Glob(Ascii.bytes(pattern)));
  }

  private static RuleException behindAll(String what, String list) {
    return new RuleException(
        "Adding a pattern after the * pattern (or the 'all"
            + what
            + "' flag) is not valid and does not have any effect. Try 'reset"
            + what
            + "' to start with an empty list of "
            + list);
  }

  boolean allowsAll() {
    return allKeys && allChannels && commands.allowsAll();
  }

  /** The object of a key or channel denial is empty: the caller copies only the one it reports. */
  @Nullable Denial denial(String user, Command command, byte[][] argv, CheckBudget budget) {
    if (!command.has(Flag.NO_AUTH) && !commands.allows(command, argv)) {
      return new Denial(user, Denial.Reason.COMMAND, command.fullName(), 0);
    }
    budget.charge(STEPS_PER_ARGUMENT * argv.length);
    List<KeyUses.Use> uses = allKeys ? null : KeyUses.of(command, argv);
    if (uses != null) {
      for (KeyUses.Use use : uses) {
        if (!use.flags().contains(KeyFlag.NOT_KEY)
            && !allowsKey(argv[use.place()], use.flags(), budget)) {
          return new Denial(user, Denial.Reason.KEY, "", use.place());
        }
      }
    }
    int lastChannel =
        switch (command.fullName()) {
          case "publish", "spublish" -> 1;
          case "subscribe", "ssubscribe", "psubscribe" -> argv.length - 1;
          default -> 0;
        };
    for (int place = 1; place <= lastChannel; place++) {
      if (!allowsChannel(argv[place], command.fullName().equals("psubscribe"), budget)) {
        return new Denial(user, Denial.Reason.CHANNEL, "", place);
      }
    }
    return null;
  }

  private boolean allowsKey(byte[] key, Set<KeyFlag> use, CheckBudget budget) {
    boolean reads = use.contains(KeyFlag.ACCESS);
    boolean writes =
        use.contains(KeyFlag.INSERT)
            || use.contains(KeyFlag.UPDATE)
            || use.contains(KeyFlag.DELETE);
    for (KeyPattern pattern : keys.values()) {
      budget.charge(1);
      if (budget.isExhausted()) {
        return false;
      }
      if ((pattern.read() || !reads)
          && (pattern.write() || !writes)
          && budget.matches(pattern.glob(), key)) {
        return true;
      }
    }
    return false;
  }

  /** A pattern must be one of the user's own, letter by letter. */
  boolean allowsChannel(byte[] name, boolean isPattern, CheckBudget budget) {
    if (allChannels) {
      return true;
    }
    if (isPattern) {
      budget.charge(name.length / 8);
      return !budget.isExhausted() && channels.containsKey(Ascii.text(name));
    }
    for (Glob glob : channels.values()) {
      budget.charge(1);
      if (budget.isExhausted()) {
        return false;
      }
      if (budget.matches(glob, name)) {
        return true;
      }
    }
    return false;
  }

  /** The words about commands. */
  public String commands() {
    return commands.toString();
  }

  /** The words about keys; empty if none is allowed. */
  public String keys() {
    return allKeys
        ? "~*"
        : keys.entrySet().stream()
            .map(each -> each.getValue().mark() + each.getKey())
            .collect(Collectors.joining(" "));
  }

  /** The words about channels; empty if none is allowed. */
  public String channels() {
    return allChannels
        ? "&*"
        : channels.keySet().stream().map(each -> "&" + each).collect(Collectors.joining(" "));
  }

  /** Words that make the same selector. */
  @Override
  public String toString() {
    return Stream.of(keys(), allChannels ? "" : "resetchannels", channels(), commands())
        .filter(words -> !words.isEmpty())
        .collect(Collectors.joining(" "));
  }
}
