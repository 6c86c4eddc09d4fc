package io.flotilla.statemachine.acl;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.SortPatterns;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * ACL permissions of one user. A command is allowed if a single selector allows all of it.
 * Immutable and thread-safe.
 *
 * <p>The node checks permissions before a command runs. The commands that a script calls are only
 * known at apply time, so the caller's permissions are logged with the script as {@link #text}.
 */
public final class Permissions {
  /** Permissions that allow everything. */
  public static final Permissions ALL = parse("default\n~* &* +@all");

  private final String user;
  private final List<Selector> selectors;
  private final String text;
  private final boolean all;

  /**
   * The first selector is the user's root selector. The selectors must not be modified afterward.
   */
  public Permissions(String user, List<Selector> selectors) {
    this.user = user;
    this.selectors = List.copyOf(selectors);
    this.text =
        selectors.stream()
            .map(Selector::toString)
            .collect(Collectors.joining("\n", user + "\n", ""));
    this.all = selectors.stream().anyMatch(Selector::allowsAll);
  }

  /** Parses the format of {@link #text}; throws {@link AclRuleException} for any other input. */
  public static Permissions parse(String text) {
    String[] lines = text.split("\n", -1);
    if (lines.length < 2) {
      throw AclRuleException.syntax();
    }
    return new Permissions(
        lines[0], Arrays.stream(lines).skip(1).map(line -> Selector.of(line, null)).toList());
  }

  /**
   * Returns the user name followed by one line per selector. Parentheses cannot delimit selectors
   * because a pattern may end in one.
   */
  public String text() {
    return text;
  }

  /** An upper bound on its heap. A pattern's bytes are in the text, in a map and in a matcher. */
  public long heapBytes() {
    return 3L * text.length() + selectors.stream().mapToLong(Selector::objectBytes).sum();
  }

  public String user() {
    return user;
  }

  public List<Selector> selectors() {
    return selectors;
  }

  /** Whether these permissions allow everything. */
  public boolean allowsAll() {
    return all;
  }

  /**
   * Returns the reason this command is denied, or null if it is allowed. The arity must be valid. A
   * check that exceeds its {@link AclCheckBudget} denies the command.
   */
  public @Nullable Denial denial(Command command, byte[][] argv) {
    return all ? null : check(command, argv, AclCheckBudget.of(argv));
  }

  /**
   * As {@link #denial}, without a budget. For scripts, which pay for the check in advance and must
   * get the same result on replicas of every version.
   */
  public @Nullable Denial unlimitedDenial(Command command, byte[][] argv) {
    return all ? null : check(command, argv, AclCheckBudget.unlimited());
  }

  /** Whether one selector allows this command and reading every key, as SORT's patterns require. */
  public boolean allowsWithAnyKeyRead(Command command, byte[][] argv) {
    AclCheckBudget budget = AclCheckBudget.unlimited();
    return selectors.stream()
        .anyMatch(each -> each.readsAllKeys() && each.denial(user, command, argv, budget) == null);
  }

  /**
   * Whether one selector allows this command and reading, or also writing, all keys with these
   * prefixes.
   */
  public boolean allowsWithPrefixes(
      Command command, byte[][] argv, List<byte[]> prefixes, boolean write) {
    AclCheckBudget budget = AclCheckBudget.of(prefixes.toArray(byte[][]::new));
    return all
        || selectors.stream()
            .anyMatch(each ->
                each.denial(user, command, argv, AclCheckBudget.of(argv)) == null
                    && prefixes.stream()
                        .allMatch(prefix -> each.allowsPrefix(prefix, write, budget)));
  }

  /** Fails a SORT with patterns unless the user may read every key. */
  public void checkSortPatterns(Command command, byte[][] argv) {
    if (!allowsAll() && !allowsWithAnyKeyRead(command, argv)) {
      throw new CommandException(
          "ERR "
              + SortPatterns.firstOption(command, argv)
              + " option of SORT denied due to insufficient ACL permissions.");
    }
  }

  private @Nullable Denial check(Command command, byte[][] argv, AclCheckBudget budget) {
    Denial reported = null;
    for (Selector selector : selectors) {
      Denial denial = selector.denial(user, command, argv, budget);
      if (denial == null) {
        return null;
      }
      reported = reported == null || denial.takesPrecedenceOver(reported) ? denial : reported;
      if (budget.isExhausted()) {
        break;
      }
    }
    return reported == null || reported.reason() == Denial.Reason.COMMAND
        ? reported
        : new Denial(
            user, reported.reason(), Ascii.text(argv[reported.argIndex()]), reported.argIndex());
  }

  /** Whether an existing subscription is still allowed. */
  public boolean allowChannel(byte[] name, boolean isPattern) {
    AclCheckBudget budget = AclCheckBudget.of(name);
    return selectors.stream().anyMatch(each -> each.allowsChannel(name, isPattern, budget));
  }
}
