package io.flotilla.node.transactions;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class JobQueuesTest {
  private final List<String> groups = new ArrayList<>();
  private final List<JobQueues.Release> releases = new ArrayList<>();
  private final List<Runnable> timers = new ArrayList<>();
  private final JobQueues<String, String> queues =
      new JobQueues<>(
          String::compareTo,
          (task, nanos) -> timers.add(task),
          100,
          (group, release) -> {
            groups.add(String.join(" ", group));
            releases.add(release);
          });

  /** Each letter of a job is one of its keys. */
  private void submit(int weight, String... jobs) {
    for (String job : jobs) {
      queues.submit(job, job.chars().mapToObj(Character::toString).toList(), weight);
    }
  }

  @Test
  void onlyJobsWithAKeyOfARunningGroupWaitAndThenRunTogether() {
    submit(1, "ab", "ac", "db", "cd");
    assertThat(groups).containsExactly("ab", "cd");
    releases.getFirst().after(0);
    releases.getFirst().after(0);
    assertThat(groups).containsExactly("ab", "cd", "ac db");
    List.copyOf(releases).forEach(each -> each.after(0));
    submit(1, "abcd");
    assertThat(groups).endsWith("abcd");
  }

  @Test
  void aDelayedGroupLetsItsQueueGoInGroupsOfBoundedWeight() {
    submit(JobQueues.MAX_WEIGHT / 2, "a", "ab", "ac", "ad");
    timers.removeFirst().run();
    timers.removeFirst().run();
    assertThat(groups).containsExactly("a", "ab ac", "ad");
  }

  @Test
  void theNextGroupWaitsForTheLastOnesClientsUnlessThereIsOnlyOne() {
    submit(1, "a");
    releases.removeFirst().after(10);
    submit(1, "ab", "ac");
    releases.removeFirst().after(10);
    assertThat(groups).containsExactly("a", "ab");
    submit(1, "ad");
    assertThat(groups).endsWith("ac ad");
    releases.removeFirst().after(10);
    Runnable lingerEnds = timers.getLast();
    submit(1, "ae");
    lingerEnds.run();
    assertThat(groups).endsWith("ac ad", "ae");
  }
}
