package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.KeySpec.Begin;
import io.flotilla.statemachine.command.KeySpec.Find;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An immutable command definition, compiled from a {@link CommandSpec}.
 *
 * <p>A container ({@code OBJECT}, {@code CLIENT}) has subcommands and no body of its own, unless it
 * can be called without a subcommand ({@code COMMAND}).
 */
public final class Command {
  private static final int[] NO_KEY_INDEXES = {};
  private static final byte[] REDACTED = Ascii.bytes("(redacted)");

  /** A quick command with up to this many arguments takes no noticeable time. */
  private static final int FEW_ARGUMENTS = 16;

  private final String fullName;
  private final String reference;
  private final String group;
  private final int arity;
  private final int level;
  private final Set<CommandFlag> flags;
  private final Set<AclCategory> categories;
  private final List<KeySpec> keySpecs;
  private final String summary;
  private final String since;
  private final String complexity;
  private final List<String> tips;
  private final Body body;
  private final Map<String, Command> subcommands;
  private final boolean hasSubcommands;
  private final boolean writes;
  private final boolean runsScript;
  private final boolean quick;
  private final int singleKeyIndex;
  private final @Nullable KeyFinder keyFinder;
  private final EnumSet<CommandTrait> traits;
  private final Coverage coverage;
  private final ReplyMerge merge;
  private final boolean boundedCost;
  private final @Nullable Predicate<byte[][]> unboundedIf;
  private final SecretFinder secrets;

  Command(CommandSpec commandSpec, Map<String, Command> subcommands) {
    this.fullName = commandSpec.fullName();
    this.reference = commandSpec.reference;
    this.group = commandSpec.group;
    this.arity = commandSpec.arity;
    this.level = commandSpec.level;
    this.keySpecs = List.copyOf(commandSpec.keySpecs);
    this.flags = Collections.unmodifiableSet(commandSpec.flags());
    this.categories = Collections.unmodifiableSet(commandSpec.categories());
    this.summary = commandSpec.summary;
    this.since = commandSpec.since;
    this.complexity = commandSpec.complexity;
    this.tips = List.copyOf(commandSpec.tips);
    this.body = commandSpec.body;
    this.subcommands = Collections.unmodifiableMap(subcommands);
    this.hasSubcommands = !subcommands.isEmpty();
    this.keyFinder = commandSpec.keyFinder;
    this.traits = commandSpec.traits.clone();
    this.coverage = commandSpec.coverage;
    this.merge = commandSpec.merge;
    this.boundedCost = commandSpec.boundedCost;
    this.unboundedIf = commandSpec.unboundedIf;
    this.secrets = commandSpec.secrets;
    this.writes = body instanceof Body.Write;
    this.runsScript = categories.contains(AclCategory.SCRIPTING) && !keySpecs.isEmpty();
    this.quick = commandSpec.isQuick();
    this.singleKeyIndex =
        keySpecs.size() == 1
                && keySpecs.get(0).begin() instanceof Begin.Index index
                && keySpecs.get(0).find() instanceof Find.Range range
                && range.last() == 0
            ? index.argIndex()
            : -1;
  }

  /** Finds the keys of a command whose key specs cannot describe their positions. */
  @FunctionalInterface
  public interface KeyFinder {
    /**
     * Adds the argument indexes of the keys. Returns false if the arguments are too malformed to
     * locate them.
     */
    boolean find(byte[][] argv, KeySpec.IndexList indexes);

    /** The feature level below which the key specs are used instead. */
    default int level() {
      return FeatureLevel.FIRST;
    }
  }

  /** Recognizes the arguments after a command's name that may be passwords. */
  @FunctionalInterface
  public interface SecretFinder {
    boolean isSecret(byte[][] argv, int index);
  }

  /** A command's implementation, by where it runs. */
  public sealed interface Body {
    /** Runs on the shard leader's state machine, outside the log. */
    record Read(ReadFunction function) implements Body {}

    /** Runs on every replica of a shard, through the log. */
    record Write(WriteFunction function) implements Body {}

    /** Runs on the node that holds the connection, which binds the handler. */
    record Node() implements Body {}

    /** A constant reply that is independent of state, as for HELP. */
    record Fixed(Reply reply) implements Body {}

    /** No implementation: a container that requires a subcommand. */
    record Container() implements Body {}
  }

  /**
   * The lowercase name as Redis shows it. A subcommand is prefixed with its container and a bar:
   * {@code object|encoding}.
   */
  public String fullName() {
    return fullName;
  }

  /** The syntax line that declared the command, as in Redis's reference: {@code GET key}. */
  public String reference() {
    return reference;
  }

  /** The group in Redis's documentation: {@code string}, {@code generic} … */
  public String group() {
    return group;
  }

  /**
   * The number of arguments including the name, and for a subcommand the container's name. A
   * negative value is a minimum.
   */
  public int arity() {
    return arity;
  }

  /** The command flags. */
  public Set<CommandFlag> flags() {
    return flags;
  }

  /** The ACL categories. */
  public Set<AclCategory> categories() {
    return categories;
  }

  /** The key specs, which locate its keys. */
  public List<KeySpec> keySpecs() {
    return keySpecs;
  }

  /** A one-line description. */
  public String summary() {
    return summary;
  }

  /** The Redis version that introduced it. */
  public String since() {
    return since;
  }

  /** Its time complexity, as text. */
  public String complexity() {
    return complexity;
  }

  /**
   * Whether it takes constant or logarithmic time per argument. Includes Redis's fast commands and
   * those, like SET, that Redis does not flag as fast because they may have to free memory.
   */
  public boolean isQuick() {
    return quick;
  }

  /**
   * Whether a call with this many arguments can take long enough to delay other clients. A command
   * without keys may depend on the whole shard: RANDOMKEY skips all expired keys.
   */
  public boolean mayBeSlow(int argumentCount) {
    return argumentCount > FEW_ARGUMENTS || !quick || keySpecs.isEmpty();
  }

  /** Redis's tips for routers, such as {@code request_policy:all_shards}. */
  public List<String> tips() {
    return tips;
  }

  /** The implementation. */
  public Body body() {
    return body;
  }

  /** Subcommands by their lower-case name; empty unless it is a container. */
  public Map<String, Command> subcommands() {
    return subcommands;
  }

  /** Whether it has subcommands. Checked for every request. */
  public boolean hasSubcommands() {
    return hasSubcommands;
  }

  /** Whether it goes through the log. */
  public boolean writes() {
    return writes;
  }

  /**
   * Whether it runs a script that may write, in which case keys that it does not name may change
   * too.
   */
  public boolean runsScriptThatWrites() {
    return writes && runsScript();
  }

  /** Whether it is EVAL, FCALL or one of their variants. */
  public boolean runsScript() {
    return runsScript;
  }

  /**
   * Whether the command is available at this feature level. A cluster whose level is not set yet
   * has the commands of the first level.
   */
  public boolean isAvailableAt(int featureLevel) {
    return level <= featureLevel || level == FeatureLevel.FIRST;
  }

  /** Whether this number of arguments is valid. */
  public boolean acceptsCount(int count) {
    return arity >= 0 ? count == arity : count >= -arity;
  }

  /** Whether it has this flag. */
  public boolean has(CommandFlag flag) {
    return flags.contains(flag);
  }

  /** Whether it has this trait. */
  public boolean has(CommandTrait trait) {
    return traits.contains(trait);
  }

  /** The state that it uses, if it is a shard command. */
  public Coverage coverage() {
    return coverage;
  }

  /** How the replies of several shards become one. */
  public ReplyMerge merge() {
    return merge;
  }

  /** See {@link CommandSpec#boundedCost}. */
  public boolean hasBoundedCost(byte[][] argv) {
    return boundedCost && (unboundedIf == null || !unboundedIf.test(argv));
  }

  /** Returns a copy of the arguments without the secrets. */
  public byte[][] redacted(byte[][] argv) {
    byte[][] shown = new byte[argv.length][];
    Arrays.setAll(shown, i -> i > 0 && secrets.isSecret(argv, i) ? REDACTED : argv[i]);
    return shown;
  }

  /**
   * Returns the indexes of the keys in these arguments, whose number must match the arity. Returns
   * null if the keys cannot be located (a key count that is not a number or is too large); the
   * command will reject such arguments.
   */
  public int @Nullable [] keyIndexes(byte[][] argv) {
    return keyIndexesAt(FeatureLevel.NEWEST, argv);
  }

  /** The same, as all replicas at this feature level find them. */
  public int @Nullable [] keyIndexesAt(int featureLevel, byte[][] argv) {
    if (keySpecs.isEmpty()) {
      return NO_KEY_INDEXES;
    }
    KeySpec.IndexList indexes = new KeySpec.IndexList();
    if (keyFinder != null && featureLevel >= keyFinder.level()) {
      return keyFinder.find(argv, indexes) ? indexes.toArray() : null;
    }
    for (KeySpec spec : keySpecs) {
      if (!spec.find(argv, indexes)) {
        return null;
      }
    }
    return indexes.toArray();
  }

  /**
   * Returns the indexes of the keys that one of its specs finds; empty if the arguments do not
   * match the spec.
   */
  public int[] keyIndexes(byte[][] argv, KeySpec spec) {
    KeySpec.IndexList indexes = new KeySpec.IndexList();
    return spec.find(argv, indexes) ? indexes.toArray() : NO_KEY_INDEXES;
  }

  /**
   * The index of its key if it always has exactly one, otherwise −1. This is the fast path for most
   * commands.
   */
  public int singleKeyIndex() {
    return singleKeyIndex;
  }

  /** The first key, last key and step for older Redis clients; 0, 0, 0 if it has no keys. */
  public int[] legacyKeyRange() {
    if (keySpecs.isEmpty()) {
      return new int[] {0, 0, 0};
    }
    int first = Integer.MAX_VALUE;
    int last = 0;
    int step = 1;
    for (KeySpec spec : keySpecs) {
      if (spec.begin() instanceof Begin.Index index && spec.find() instanceof Find.Range range) {
        int end = range.last() >= 0 ? index.argIndex() + range.last() : range.last();
        if (first == Integer.MAX_VALUE) {
          first = index.argIndex();
          last = end;
          step = range.step();
        } else if (last >= 0 && index.argIndex() == last + 1) {
          last = end; // COPY's source and destination are two specs but one range
        }
      }
    }
    return first == Integer.MAX_VALUE ? new int[] {0, 0, 0} : new int[] {first, last, step};
  }

  @Override
  public String toString() {
    return fullName;
  }
}
