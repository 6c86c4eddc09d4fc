package io.flotilla.testing.amplification;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * One costly request and the data that makes it costly.
 *
 * @param name the form with its alternatives chosen
 * @param datasets the data that must exist first
 * @param prelude commands that precede it on its connection
 * @param command the command under test
 * @param trigger the command that unblocks it if it blocks; otherwise empty
 */
public record Case(
    String name,
    Set<Dataset> datasets,
    List<List<String>> prelude,
    List<String> command,
    List<String> trigger,
    Scale scale) {

  /** The hash tag of all keys. */
  public static final String TAG = "{a}";

  /** A key that does not exist yet. Each repetition of a command has its own. */
  public static final String NEW_KEY = TAG + "new";

  /** Repetitions of a large command stop at this many huge elements. */
  private static final int MAX_HUGE_ELEMENTS = 8;

  /** Non-blocking commands run with fewer blocked clients, because few of them unblock any. */
  private static final int BYSTANDER_FRACTION = 10;

  private static final String REPEATING_SCRIPT =
      """
      local command, places, replies = {unpack(ARGV, 2)}, {}, {}
      for place, word in ipairs(command) do
        if word == KEYS[1] then places[#places + 1] = place end
      end
      for i = 1, ARGV[1] do
        replies[i] = redis.pcall(unpack(command))
        for _, place in ipairs(places) do command[place] = KEYS[1] .. i end
      end
      return replies
      """;

  /** Commands that block on whatever the command under test may store at the new key. */
  private static final List<List<String>> BYSTANDERS =
      List.of(
          List.of("XREAD", "BLOCK", "0", "STREAMS", NEW_KEY, "0"),
          List.of("BLMOVE", NEW_KEY, NEW_KEY, "LEFT", "RIGHT", "0"),
          List.of("BZMPOP", "0", "1", NEW_KEY, "MIN", "COUNT", "1000000"));

  /** Whether the case can be sent this way. One that blocks needs its trigger. */
  public boolean supports(Mode mode) {
    return trigger.isEmpty() || mode == Mode.BLOCKED;
  }

  /** The commands on which other clients block before {@link #requests} are sent. */
  public List<List<String>> blocked(Mode mode) {
    int clients = scale.blockedClients() / (trigger.isEmpty() ? BYSTANDER_FRACTION : 1);
    return IntStream.range(0, mode == Mode.BLOCKED ? clients : 0)
        .mapToObj(i -> trigger.isEmpty() ? BYSTANDERS.get(i % BYSTANDERS.size()) : command)
        .toList();
  }

  /** Returns the commands sent after the prelude. For {@link Mode#MULTI}, the queued commands. */
  public List<List<String>> requests(Mode mode) {
    return switch (mode) {
      case ALONE -> List.of(command);
      case BLOCKED -> List.of(trigger.isEmpty() ? command : trigger);
      case PIPELINE, MULTI -> IntStream.range(0, repetitions()).mapToObj(this::repetition).toList();
      case SCRIPT -> {
        List<String> eval =
            new ArrayList<>(
                List.of("EVAL", REPEATING_SCRIPT, "1", NEW_KEY, "" + scale.repetitions()));
        eval.addAll(command);
        yield List.of(eval);
      }
    };
  }

  private int repetitions() {
    long bytes = command.stream().mapToLong(arg -> arg.length() + Long.BYTES).sum();
    return Math.clamp((long) MAX_HUGE_ELEMENTS * scale.hugeBytes() / bytes, 2, scale.repetitions());
  }

  private List<String> repetition(int number) {
    return number == 0 || !command.contains(NEW_KEY)
        ? command
        : command.stream().map(arg -> arg.equals(NEW_KEY) ? NEW_KEY + number : arg).toList();
  }

  @Override
  public String toString() {
    return name;
  }
}
