package io.flotilla.statemachine.acl;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTrait;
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
 * ACL selector: the commands, keys and channels that a user may use together. Modified only while
 * its rules are parsed. Each char of a rule represents one byte.
 */
public final class Selector {
  private static final Pattern KEY_RULE =
      Pattern.compile("~(.*)|%(R|W|RW|WR)(?:~(.*))?", Pattern.CASE_INSENSITIVE | Pattern.DOTALL);

  /** Cost of finding one argument's key flags, in {@link AclCheckBudget} steps. */
  private static final long STEPS_PER_ARGUMENT = 4;

  /** The objects of an empty selector, with the smallest tables of its maps. */
  private static final int BYTES = 448;

  /** The objects of one pattern or command rule, without its text. */
  private static final int RULE_BYTES = 184;

  private record KeyPattern(Glob glob, boolean read, boolean write) {
    String prefix() {
      return read && write ? "~" : read ? "%R~" : "%W~";
    }
  }

  private final CommandRules commands = new CommandRules();
  private final Map<String, KeyPattern> keys = new LinkedHashMap<>();
  private final Map<String, Glob> channels = new LinkedHashMap<>();
  private boolean allKeys;
  private boolean allChannels;

  /**
   * Creates a selector that allows only what these space-separated rules allow; see {@link
   * #addRule}.
   */
  public static Selector of(String rules, @Nullable Predicate<String> isCommand) {
    Selector selector = new Selector();
    for (String token : rules.split(" ", -1)) {
      if (!token.isEmpty()) {
        selector.addRule(token, isCommand);
      }
    }
    return selector;
  }

  /**
   * Whether a name or rule contains whitespace or NUL, and so cannot be written as a single token.
   */
  public static boolean hasSpaces(String token) {
    return token.chars().anyMatch(c -> c == 0 || c == ' ' || (c >= '\t' && c <= '\r'));
  }

  /**
   * Adds a rule.
   *
   * @param isCommand tests whether a full command name exists; null for rules that were already
   *     validated
   * @throws AclRuleException if the rule is invalid
   */
  public void addRule(String token, @Nullable Predicate<String> isCommand) {
    if (hasSpaces(token)) {
      throw AclRuleException.syntax();
    }
    String lower = token.toLowerCase(Locale.ROOT);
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
        switch (token.charAt(0)) {
          case '+', '-' -> commands.add(lower, isCommand);
          case '&' -> addChannel(token.substring(1));
          default -> addKey(token);
        }
      }
    }
  }

  private void addKey(String token) {
    Matcher rule = KEY_RULE.matcher(token);
    if (!rule.matches()) {
      throw AclRuleException.syntax();
    }
    if (allKeys) {
      throw patternAfterWildcard("keys", "patterns");
    }
    String modes = rule.group(2) == null ? "RW" : rule.group(2).toUpperCase(Locale.ROOT);
    String pattern = Objects.requireNonNullElse(rule.group(rule.group(2) == null ? 1 : 3), "");
    KeyPattern before = keys.get(pattern);
    boolean read = modes.contains("R") || (before != null && before.read());
    boolean write = modes.contains("W") || (before != null && before.write());
    if (read && write && pattern.equals("*")) {
      addRule("allkeys", null); // matches how the serialized rules will be parsed
    } else {
      keys.put(pattern, new KeyPattern(new Glob(Ascii.bytes(pattern)), read, write));
    }
  }

  private void addChannel(String pattern) {
    if (allChannels) {
      throw patternAfterWildcard("channels", "channels");
    }
    channels.put(pattern, new Glob(Ascii.bytes(pattern)));
  }

  private static AclRuleException patternAfterWildcard(String what, String list) {
    return new AclRuleException(
        "Adding a pattern after the * pattern (or the 'all"
            + what
            + "' flag) is not valid and does not have any effect. Try 'reset"
            + what
            + "' to start with an empty list of "
            + list);
  }

  /** An upper bound on its heap, without the text of its rules. */
  long objectBytes() {
    return BYTES + (long) RULE_BYTES * (keys.size() + channels.size() + commands.size());
  }

  boolean allowsAll() {
    return allKeys && allChannels && commands.allowsAll();
  }

  boolean readsAllKeys() {
    KeyPattern any = keys.get("*");
    return allKeys || (any != null && any.read());
  }

  /** The object of a key or channel denial is empty: the caller copies only the one it reports. */
  @Nullable Denial denial(String user, Command command, byte[][] argv, AclCheckBudget budget) {
    if (!command.has(CommandFlag.NO_AUTH) && !commands.allows(command, argv)) {
      return new Denial(user, Denial.Reason.COMMAND, command.fullName(), 0);
    }
    budget.charge(STEPS_PER_ARGUMENT * argv.length);
    List<KeyUses.Use> uses = allKeys ? null : KeyUses.of(command, argv);
    if (uses != null) {
      for (KeyUses.Use use : uses) {
        if (!use.flags().contains(KeyFlag.NOT_KEY)
            && !allowsKey(argv[use.argIndex()], use.flags(), budget)) {
          return new Denial(user, Denial.Reason.KEY, "", use.argIndex());
        }
      }
    }
    boolean patterns = command.has(CommandTrait.SUBSCRIBES_TO_PATTERNS);
    boolean subscribes = patterns || command.has(CommandTrait.SUBSCRIBES_TO_CHANNELS);
    int lastChannel = subscribes ? argv.length - 1 : command.has(CommandTrait.PUBLISHES) ? 1 : 0;
    for (int argIndex = 1; argIndex <= lastChannel; argIndex++) {
      if (!allowsChannel(argv[argIndex], patterns, budget)) {
        return new Denial(user, Denial.Reason.CHANNEL, "", argIndex);
      }
    }
    return null;
  }

  private boolean allowsKey(byte[] key, Set<KeyFlag> use, AclCheckBudget budget) {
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

  /** A pattern that matches a prefix and ends with a wildcard matches every key with it. */
  boolean allowsPrefix(byte[] prefix, boolean write, AclCheckBudget budget) {
    return allKeys
        || keys.values().stream()
            .anyMatch(each ->
                each.read()
                    && (each.write() || !write)
                    && (each.glob().isEverything()
                        || (budget.matches(each.glob(), prefix) && each.glob().endsWithStar())));
  }

  /** A pattern must be literally equal to one of the user's patterns. */
  boolean allowsChannel(byte[] name, boolean isPattern, AclCheckBudget budget) {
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

  /** Returns the command rules as text. */
  public String commands() {
    return commands.toString();
  }

  /** Returns the key rules as text; empty if no key is allowed. */
  public String keys() {
    return allKeys
        ? "~*"
        : keys.entrySet().stream()
            .map(each -> each.getValue().prefix() + each.getKey())
            .collect(Collectors.joining(" "));
  }

  /** Returns the channel rules as text; empty if no channel is allowed. */
  public String channels() {
    return allChannels
        ? "&*"
        : channels.keySet().stream().map(each -> "&" + each).collect(Collectors.joining(" "));
  }

  /** Returns rules that parse to an equal selector. */
  @Override
  public String toString() {
    return Stream.of(keys(), allChannels ? "" : "resetchannels", channels(), commands())
        .filter(part -> !part.isEmpty())
        .collect(Collectors.joining(" "));
  }
}
