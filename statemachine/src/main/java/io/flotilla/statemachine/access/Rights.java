package io.flotilla.statemachine.access;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What one user may do: whatever one of his selectors allows as a whole. Immutable; any thread.
 *
 * <p>The node asks before a command runs. What a script will call is known only at apply, so the
 * rights of its caller travel with it, as {@link #text}.
 */
public final class Rights {
  /** Of whoever may do everything. */
  public static final Rights ALL = parse("default\n~* &* +@all");

  private final String user;
  private final List<Selector> selectors;
  private final String text;
  private final boolean all;

  /** The first selector is the user's own rules; none is changed from now on. */
  public Rights(String user, List<Selector> selectors) {
    this.user = user;
    this.selectors = List.copyOf(selectors);
    this.text =
        selectors.stream()
            .map(Selector::toString)
            .collect(Collectors.joining("\n", user + "\n", ""));
    this.all = selectors.stream().anyMatch(Selector::allowsAll);
  }

  /** Reads {@link #text}; throws {@link RuleException} for anything else. */
  public static Rights parse(String text) {
    String[] lines = text.split("\n", -1);
    if (lines.length < 2) {
      throw RuleException.syntax();
    }
    return new Rights(
        lines[0], Arrays.stream(lines).skip(1).map(line -> Selector.of(line, null)).toList());
  }

  /**
   * The user's name, then a line for each selector: parentheses would not do, as a pattern may end
   * in one.
   */
  public String text() {
    return text;
  }

  public String user() {
    return user;
  }

  public List<Selector> selectors() {
    return selectors;
  }

  /** Whether nothing is ever denied. */
  public boolean areAll() {
    return all;
  }

  /**
   * Why this call, whose number of arguments is right, is not allowed; null if it is. A check that
   * exceeds its {@link CheckBudget} denies the call.
   */
  public @Nullable Denial denial(Command command, byte[][] argv) {
    return all ? null : check(command, argv, CheckBudget.of(argv));
  }

  /**
   * As {@link #denial}, without a budget. For scripts, which pay for the check in advance and must
   * get the same result on replicas of every version.
   */
  public @Nullable Denial unlimitedDenial(Command command, byte[][] argv) {
    return all ? null : check(command, argv, CheckBudget.unlimited());
  }

  private @Nullable Denial check(Command command, byte[][] argv, CheckBudget budget) {
    Denial told = null;
    for (Selector selector : selectors) {
      Denial denial = selector.denial(user, command, argv, budget);
      if (denial == null) {
        return null;
      }
      told = told == null || denial.cameFurtherThan(told) ? denial : told;
      if (budget.isExhausted()) {
        break;
      }
    }
    return told == null || told.reason() == Denial.Reason.COMMAND
        ? told
        : new Denial(user, told.reason(), Ascii.text(argv[told.place()]), told.place());
  }

  /** Whether a subscription may go on. */
  public boolean allowChannel(byte[] name, boolean isPattern) {
    CheckBudget budget = CheckBudget.of(name);
    return selectors.stream().anyMatch(each -> each.allowsChannel(name, isPattern, budget));
  }
}
