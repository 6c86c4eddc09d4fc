package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.transcripts.BareMachine;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Scripts modeled on those of client libraries must finish on large keys within the default limits.
 */
final class LibraryScriptsTest {
  private final BareMachine machine = new BareMachine(new CommandTable(CommandGroups.ALL));

  LibraryScriptsTest() {
    machine.verifyReads(false);
  }

  /** Redisson's RDelayedQueue moves the due jobs first, then removes them from the schedule. */
  @Test
  void delayedQueueDeliversEachJobOnce() {
    run(args("ZADD deadlines"), 200, i -> i % 2 == 0 ? "1" : "job" + i / 2);
    run(args("RPUSH delayed"), 900_100, i -> "job" + i);
    String transfer =
        """
        local due = redis.call('ZRANGEBYSCORE', 'deadlines', 0, 1, 'LIMIT', 0, 100)
        for _, job in ipairs(due) do
          redis.call('RPUSH', 'ready', job)
          redis.call('LREM', 'delayed', 1, job)
        end
        return redis.call('ZREM', 'deadlines', unpack(due))
        """;

    assertThat(eval(transfer, 0, i -> "")).isEqualTo("100");
    assertThat(run(args("LLEN ready"))).isEqualTo("100");
    assertThat(run(args("LLEN delayed"))).isEqualTo("900000");
  }

  /**
   * Redisson's RBloomFilter for a million elements at 0.1 % sets 10 of 14 million bits for each.
   */
  @Test
  void bloomFilterAddsTwentyThousandElementsAtOnce() {
    String add =
        """
        local added, fresh = 0, false
        for i = 1, #ARGV do
          fresh = redis.call('SETBIT', 'filter', ARGV[i], 1) == 0 or fresh
          if i % 10 == 0 then
            added, fresh = added + (fresh and 1 or 0), false
          end
        end
        return added
        """;

    assertThat(eval(add, 200_000, i -> "" + i * 7919L % 14_377_587)).isEqualTo("20000");
  }

  /** BullMQ's removeOrphanedJobs searches the waiting list for each id of a batch. */
  @Test
  void jobBatchIsFoundAtEndOfLongList() {
    run(args("LPUSH wait"), 101_500, Integer::toString);
    String orphans =
        """
        local count = 0
        for _, id in ipairs(ARGV) do
          if not redis.call('LPOS', 'wait', id) then count = count + 1 end
        end
        return count
        """;

    assertThat(eval(orphans, 1000, Integer::toString)).isEqualTo("0");
  }

  private String eval(String script, int count, IntFunction<String> argument) {
    return run(Stream.of("EVAL", script, "0"), count, argument);
  }

  private String run(Stream<String> prefix, int count, IntFunction<String> argument) {
    return run(Stream.concat(prefix, IntStream.range(0, count).mapToObj(argument)));
  }

  private String run(Stream<String> args) {
    return Notation.inline(machine.execute(args.map(Ascii::bytes).toArray(byte[][]::new)));
  }

  private static Stream<String> args(String line) {
    return Stream.of(line.split(" ", -1));
  }
}
