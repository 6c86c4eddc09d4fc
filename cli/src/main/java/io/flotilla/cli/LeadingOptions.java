package io.flotilla.cli;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Stack;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.IParameterPreprocessor;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Moves shared options that precede a command name behind the last one, so that {@code flotilla -e
 * HOST:PORT node drain n1} means {@code flotilla node drain -e HOST:PORT n1}.
 *
 * <p>picocli's inherited options would be accepted by every command. This way a command without the
 * option still rejects it: {@code flotilla -e HOST:PORT down} must not stop the local cluster.
 */
final class LeadingOptions implements IParameterPreprocessor {
  private final List<OptionSpec> shared;

  LeadingOptions(List<OptionSpec> shared) {
    this.shared = shared;
  }

  @Override
  @SuppressWarnings("JdkObsolete") // picocli's interface requires Stack
  public boolean preprocess(
      Stack<String> stack, CommandSpec root, ArgSpec unused, Map<String, Object> info) {
    List<String> arguments = reorder(root, new ArrayDeque<>(stack.reversed()));
    stack.clear();
    stack.addAll(arguments.reversed());
    return false;
  }

  private List<String> reorder(CommandSpec root, Deque<String> rest) {
    List<String> result = new ArrayList<>();
    List<String> moved = new ArrayList<>();
    CommandSpec command = root;
    while (!rest.isEmpty() && !command.subcommands().isEmpty()) {
      CommandLine subcommand = command.subcommands().get(rest.getFirst());
      OptionSpec sharedOption = find(shared, rest.getFirst());
      OptionSpec ownOption = find(command.options(), rest.getFirst());
      if (subcommand != null) {
        command = subcommand.getCommandSpec();
        result.add(rest.removeFirst());
      } else if (sharedOption != null) {
        transfer(sharedOption, rest, moved);
      } else if (ownOption != null) {
        transfer(ownOption, rest, result);
      } else {
        break;
      }
    }
    // Help and mere groups of commands do nothing that the options could apply to.
    boolean isGroup = !command.subcommands().isEmpty() && command.findOption("--output") == null;
    if (!isGroup && !command.helpCommand()) {
      result.addAll(moved);
    }
    result.addAll(rest);
    return result;
  }

  /** Returns the option that this argument names, alone or with an attached value. */
  private static @Nullable OptionSpec find(List<OptionSpec> options, String argument) {
    for (OptionSpec option : options) {
      for (String name : option.names()) {
        boolean isShortWithValue = !name.startsWith("--") && option.arity().min() > 0;
        if (argument.equals(name) || argument.startsWith(isShortWithValue ? name : name + "=")) {
          return option;
        }
      }
    }
    return null;
  }

  /** Transfers the next argument, and the option's value if that is a separate argument. */
  private static void transfer(OptionSpec option, Deque<String> from, List<String> to) {
    String argument = from.removeFirst();
    to.add(argument);
    if (option.arity().min() > 0 && List.of(option.names()).contains(argument) && !from.isEmpty()) {
      to.add(from.removeFirst());
    }
  }
}
