package io.flotilla.statemachine.command;

import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.Command.KeyFinder;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Declares a command: its syntax line, its implementation, and any metadata that cannot be derived
 * from the line.
 *
 * <pre>{@code
 * write("ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]", SortedSetAddCommands::zadd)
 *     .summary("Adds members to a sorted set, or moves their scores.").flags(DENYOOM, FAST)
 * }</pre>
 *
 * <p>The syntax line determines the name (the leading uppercase tokens: one, or two for a
 * subcommand), the arity (the tokens outside brackets; brackets make it a minimum) and the key
 * positions: {@code key}, {@code source}, {@code destination} and {@code newkey} at their indexes,
 * {@code key [key ...]} to the end, {@code key value [key value ...]} in steps, and {@code numkeys
 * key [key ...]} by count. The group, kind and flags determine the ACL categories. Builder methods
 * override the derived values.
 */
public final class CommandSpec {
  private static final List<String> KEY_TOKENS = List.of("key", "newkey", "source", "destination");

  final String reference;
  final Body body;
  private final EnumSet<CommandFlag> flags = EnumSet.noneOf(CommandFlag.class);
  private final EnumSet<AclCategory> categories = EnumSet.noneOf(AclCategory.class);
  private final EnumSet<AclCategory> withoutCategories = EnumSet.noneOf(AclCategory.class);
  final List<String> tips = new ArrayList<>();
  private final String[] tokens;
  private int maxNameTokens = Integer.MAX_VALUE;
  String group = "";
  String summary = "";
  String since = "1.0.0";
  String complexity = "";
  int arity;
  private boolean scansValue;
  int level = FeatureLevel.FIRST;
  List<KeySpec> keySpecs;
  @Nullable KeyFinder keyFinder;
  final EnumSet<CommandTrait> traits = EnumSet.noneOf(CommandTrait.class);
  Coverage coverage = Coverage.NAMED_KEYS;
  ReplyMerge merge = ReplyMerge.NONE;
  boolean boundedCost;
  @Nullable Predicate<byte[][]> unboundedIf;
  Command.SecretFinder secrets = (argv, index) -> false;

  private CommandSpec(String reference, Body body) {
    this.reference = reference;
    this.body = body;
    this.tokens = reference.split(" ", -1);
    this.arity = arityOf(reference);
    switch (body) {
      case Body.Read read -> flags.add(CommandFlag.READONLY);
      case Body.Write write -> flags.add(CommandFlag.WRITE);
      case Body.Node node -> {}
      case Body.Fixed fixed -> {}
      case Body.Container container -> {}
    }
    this.keySpecs = keySpecsOf(reference);
  }

  /** Declares a read command. */
  public static CommandSpec read(String reference, ReadFunction function) {
    return new CommandSpec(reference, new Body.Read(function));
  }

  /** Declares a write command. */
  public static CommandSpec write(String reference, WriteFunction function) {
    return new CommandSpec(reference, new Body.Write(function));
  }

  /** Declares a command that the node executes. */
  public static CommandSpec node(String reference) {
    return new CommandSpec(reference, new Body.Node());
  }

  /** Declares a command with a constant reply. */
  public static CommandSpec fixed(String reference, Reply reply) {
    return new CommandSpec(reference, new Body.Fixed(reply));
  }

  /** Declares a container, which exists only for its subcommands. */
  public static CommandSpec container(String name) {
    CommandSpec commandSpec = new CommandSpec(name, new Body.Container());
    commandSpec.arity = -2;
    return commandSpec;
  }

  /** Limits the name to this many tokens, for commands whose first argument is also uppercase. */
  public CommandSpec nameOf(int nameTokens) {
    maxNameTokens = nameTokens;
    return this;
  }

  /** Sets the one-line description. */
  public CommandSpec summary(String line) {
    summary = line;
    return this;
  }

  /** Sets the Redis version that introduced the command. */
  public CommandSpec since(String version) {
    since = version;
    return this;
  }

  /**
   * Sets the time complexity, as text for COMMAND DOCS. The exact text {@code O(1)} also marks the
   * command as quick, like {@link CommandFlag#FAST}.
   */
  public CommandSpec complexity(String description) {
    complexity = description;
    return this;
  }

  /** Marks a command as not quick despite Redis's FAST flag, because it scans a whole value. */
  public CommandSpec scansValue() {
    scansValue = true;
    return this;
  }

  /** Declares what a shard command without keys uses, and how its shards' replies are merged. */
  public CommandSpec covers(Coverage state, ReplyMerge replies) {
    coverage = state;
    merge = replies;
    return this;
  }

  /**
   * Declares that its work depends on the size of its arguments, and at most logarithmically on the
   * data. FAST does not imply this: GET may copy a value of any size, and SPOP may have any count.
   */
  public CommandSpec boundedCost() {
    boundedCost = true;
    return this;
  }

  /** Like {@link #boundedCost}, except for calls with such arguments. */
  public CommandSpec boundedCostUnless(Predicate<byte[][]> condition) {
    unboundedIf = condition;
    return boundedCost();
  }

  /** Declares the arguments that MONITOR and the command logs must not show. */
  public CommandSpec secrets(Command.SecretFinder finder) {
    secrets = finder;
    return this;
  }

  /** Adds traits. */
  public CommandSpec traits(CommandTrait... more) {
    traits.addAll(Arrays.asList(more));
    return this;
  }

  /** Adds flags beyond read and write. */
  public CommandSpec flags(CommandFlag... more) {
    flags.addAll(Arrays.asList(more));
    return this;
  }

  /**
   * Removes flags implied by the command's kind, such as READONLY for commands that read only
   * keyspace metadata.
   */
  public CommandSpec withoutFlags(CommandFlag... fewer) {
    flags.removeAll(Arrays.asList(fewer));
    return this;
  }

  /** Adds ACL categories beyond those derived from group, kind and flags. */
  public CommandSpec categories(AclCategory... more) {
    categories.addAll(Arrays.asList(more));
    return this;
  }

  /** Removes the group's ACL category, for the few commands that do not share it. */
  public CommandSpec withoutCategories(AclCategory... fewer) {
    withoutCategories.addAll(Arrays.asList(fewer));
    return this;
  }

  /** Adds tips for routers. */
  public CommandSpec tips(String... more) {
    tips.addAll(Arrays.asList(more));
    return this;
  }

  /** Sets the key specs if they cannot be derived from the syntax line. */
  public CommandSpec keys(KeySpec... specs) {
    keySpecs = List.of(specs);
    return this;
  }

  /** Sets the key finder for keys that no key spec can describe. */
  public CommandSpec keyFinder(KeyFinder finder) {
    keyFinder = finder;
    return this;
  }

  /** Sets the key flags. The default is RO ACCESS for a read and RW UPDATE for a write. */
  public CommandSpec keyFlags(KeyFlag... keyFlags) {
    keySpecs =
        keySpecs.stream()
            .map(spec -> new KeySpec(spec.begin(), spec.find(), KeySpec.inOrder(keyFlags)))
            .toList();
    return this;
  }

  /** Sets the arity if it cannot be derived from the syntax line. */
  public CommandSpec arity(int count) {
    arity = count;
    return this;
  }

  /**
   * Sets the {@link FeatureLevel} that introduced the command. Pass a fixed number, because the
   * newest level changes.
   */
  public CommandSpec level(int featureLevel) {
    level = featureLevel;
    return this;
  }

  /**
   * Builds a standalone command that is in no table, for internal shard queries that clients cannot
   * send.
   */
  public Command command() {
    return new Command(this, Map.of());
  }

  /** Sets the group in Redis's documentation; a {@link CommandGroup} sets it for its specs. */
  public CommandSpec group(String name) {
    group = name;
    return this;
  }

  boolean isQuick() {
    return !scansValue && (flags.contains(CommandFlag.FAST) || complexity.equals("O(1)"));
  }

  EnumSet<CommandFlag> flags() {
    EnumSet<CommandFlag> all =
        EnumSet.copyOf(flags.isEmpty() ? EnumSet.noneOf(CommandFlag.class) : flags);
    if (keySpecs.stream()
        .anyMatch(spec ->
            !(spec.begin() instanceof KeySpec.Begin.Index)
                || !(spec.find() instanceof KeySpec.Find.Range))) {
      all.add(CommandFlag.MOVABLEKEYS);
    }
    if (categories.contains(AclCategory.SEARCH)) {
      // Indexes are not replicated, so a log entry must not depend on them.
      all.add(CommandFlag.NOSCRIPT);
    }
    return all;
  }

  /** Source: Redis's rules for implicit categories. */
  EnumSet<AclCategory> categories() {
    if (body instanceof Body.Container) {
      return EnumSet.of(AclCategory.SLOW); // its subcommands have their own categories
    }
    EnumSet<AclCategory> all = EnumSet.copyOf(categories);
    all.removeAll(withoutCategories);
    if (flags.contains(CommandFlag.WRITE)) {
      all.add(AclCategory.WRITE);
    }
    if (flags.contains(CommandFlag.READONLY) && !categories.contains(AclCategory.SCRIPTING)) {
      all.add(AclCategory.READ);
    }
    if (flags.contains(CommandFlag.ADMIN)) {
      all.add(AclCategory.ADMIN);
      all.add(AclCategory.DANGEROUS);
    }
    if (flags.contains(CommandFlag.PUBSUB)) {
      all.add(AclCategory.PUBSUB);
    }
    if (flags.contains(CommandFlag.BLOCKING)) {
      all.add(AclCategory.BLOCKING);
    }
    all.add(flags.contains(CommandFlag.FAST) ? AclCategory.FAST : AclCategory.SLOW);
    return all;
  }

  /** {@code get}, {@code object|encoding}. */
  String fullName() {
    return Arrays.stream(tokens)
        .takeWhile(CommandSpec::isName)
        .limit(maxNameTokens)
        .map(token -> token.toLowerCase(Locale.ROOT))
        .collect(Collectors.joining("|"));
  }

  private static boolean isName(String token) {
    return !token.isEmpty()
        && token
            .chars()
            .allMatch(c ->
                (c >= 'A' && c <= 'Z')
                    || (c >= '0' && c <= '9')
                    || c == '-'
                    || c == '_'
                    || c == '.');
  }

  /**
   * Returns the tokens outside square brackets. A choice in angle brackets counts as its first
   * alternative.
   */
  private static List<String> required(String reference) {
    List<String> required = new ArrayList<>();
    int depth = 0;
    boolean skipping = false;
    for (String token :
        reference
            .replace("<", " < ")
            .replace(">", " > ")
            .replace("[", " [ ")
            .replace("]", " ] ")
            .trim()
            .split(" +", -1)) {
      switch (token) {
        case "[" -> depth++;
        case "]" -> depth--;
        case "<" -> skipping = false;
        case ">" -> skipping = false;
        case "|" -> skipping |= depth == 0;
        default -> {
          if (depth == 0 && !skipping) {
            required.add(token);
          }
        }
      }
    }
    return required;
  }

  private static int arityOf(String reference) {
    int required = required(reference).size();
    return reference.indexOf('[') >= 0 ? -required : required;
  }

  private List<KeySpec> keySpecsOf(String line) {
    KeyFlag[] keyFlags =
        flags.contains(CommandFlag.WRITE)
            ? new KeyFlag[] {KeyFlag.RW, KeyFlag.UPDATE}
            : new KeyFlag[] {KeyFlag.RO, KeyFlag.ACCESS};
    List<String> required = required(line);
    List<KeySpec> specs = new ArrayList<>();
    for (int index = 1; index < required.size(); index++) {
      if (required.get(index).equals("numkeys")) {
        specs.add(KeySpec.numbered(index, line.contains("[key value ...]") ? 2 : 1, keyFlags));
        return specs;
      }
      if (KEY_TOKENS.contains(required.get(index))) {
        if (line.contains("[key ...]")) {
          specs.add(KeySpec.range(index, -1, 1, keyFlags));
          return specs;
        }
        if (line.contains("[key value ...]")) {
          specs.add(KeySpec.range(index, -1, 2, keyFlags));
          return specs;
        }
        specs.add(KeySpec.at(index, keyFlags));
      }
    }
    return specs;
  }

  /** Returns the names of required attributes that are empty, for validation by the table. */
  Set<String> missing() {
    Set<String> missing = new TreeSet<>();
    if (summary.isEmpty()) {
      missing.add("summary");
    }
    if (group.isEmpty()) {
      missing.add("group");
    }
    boolean runsOnShard = body instanceof Body.Read || body instanceof Body.Write;
    if (runsOnShard && keySpecs.isEmpty() && coverage == Coverage.NAMED_KEYS) {
      missing.add("coverage");
    }
    if (merge == ReplyMerge.NONE
        && (coverage.hasUnnamedKeys() || coverage == Coverage.ALL_SHARDS)) {
      missing.add("reply merge");
    }
    return missing;
  }
}
