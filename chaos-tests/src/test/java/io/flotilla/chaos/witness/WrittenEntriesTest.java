package io.flotilla.chaos.witness;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Mistaking an overwritten entry for a committed one would report violations in a correct cluster.
 */
class WrittenEntriesTest {
  private final WrittenEntries written = new WrittenEntries();

  @Test
  void unreplicatedEntriesOfDeposedLeaderAreSkipped() {
    write(0, 1, 1, 1, 1);
    write(0, 1, 2);
    write(0, 1, 2);

    assertThat(committedTerms()).containsExactly(1L, 2L);
  }

  @Test
  void unreplicatedEntryIsOverwrittenByOlderTerm() {
    write(1, 3);
    write(0, 1, 2, 2, 4);
    write(0, 1, 2, 2, 4);

    assertThat(committedTerms()).containsExactly(1L, 2L, 2L, 4L);
  }

  @Test
  void olderTermWinsAtTermBoundary() {
    write(1, 3);
    write(0, 1, 2, 4);
    write(0, 1, 2, 4);

    assertThat(committedTerms()).containsExactly(1L, 2L, 4L);
  }

  private void write(long firstIndex, long... terms) {
    for (int i = 0; i < terms.length; i++) {
      written.add(new LogRecords.Entry(terms[i], firstIndex + i, 0, List.of()));
    }
  }

  private List<Long> committedTerms() {
    return written.committed().stream().map(LogRecords.Entry::term).toList();
  }
}
