package io.flotilla.statemachine.amplification;

import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.Dataset;
import java.util.List;

/**
 * Repeats one form of a command on a replica of its own. Each round has a new key, and new datasets
 * if the previous round has added nothing.
 */
final class RepeatedForm {
  /** Room for the first rounds of any form with ordinary arguments. */
  private static final int INITIAL_ROOM_BYTES = 32 << 20;

  private static final int PROBE_ROUNDS = 2;

  // A replica is filled in as many rounds as take this many bytes, within these limits.
  private static final int FILL_BYTES = 2 << 20;
  private static final int MIN_FILL_ROUNDS = 4;
  private static final int MAX_FILL_ROUNDS = 100;

  final Case form;
  final FillingReplica replica = new FillingReplica(INITIAL_ROOM_BYTES);
  private int rounds;
  private int datasets;
  private boolean needsDatasets = true;

  /** Whether the form has removed all that its datasets added, so that nothing ever refuses it. */
  private boolean leavesNothing;

  private final long heapBytesPerRound;
  private final long countedBytesPerRound;

  /** Runs a few rounds, of which the first also allocates what a replica needs only once. */
  RepeatedForm(Case form) {
    this.form = form;
    runRounds(1);
    long heapBytes = replica.layoutBytes();
    long countedBytes = replica.countedBytes();
    runRounds(PROBE_ROUNDS);
    heapBytesPerRound = (replica.layoutBytes() - heapBytes) / PROBE_ROUNDS;
    countedBytesPerRound = (replica.countedBytes() - countedBytes) / PROBE_ROUNDS;
  }

  /** The heap that a round takes for each byte that MEMORY USAGE reports; 0 if it adds nothing. */
  double heapPerCountedByte() {
    return countedBytesPerRound > 0 ? (double) heapBytesPerRound / countedBytesPerRound : 0;
  }

  /** Leaves the replica room for some more rounds, and repeats the form until it is refused. */
  void fill() {
    long argumentBytes = form.command().stream().mapToLong(String::length).sum();
    long workBytes = Math.max(heapBytesPerRound, argumentBytes);
    replica.leaveRoom(
        countedBytesPerRound
            * Math.clamp(FILL_BYTES / workBytes, MIN_FILL_ROUNDS, MAX_FILL_ROUNDS));
    runRounds(Integer.MAX_VALUE);
  }

  private void runRounds(int count) {
    for (int i = 0; i < count && !replica.hasRefused() && !leavesNothing; i++) {
      long bytesAtStart = replica.countedBytes();
      rounds++;
      if (needsDatasets) {
        loadDatasets();
      }
      long bytesBefore = replica.countedBytes();
      run(form.command());
      leavesNothing = needsDatasets && replica.countedBytes() <= bytesAtStart;
      needsDatasets = replica.countedBytes() <= bytesBefore;
    }
  }

  private void loadDatasets() {
    datasets++;
    for (Dataset dataset : form.datasets()) {
      dataset
          .commands(form.scale())
          .forEach(dataset == Dataset.LIBRARY ? replica::load : this::run);
    }
    form.prelude().forEach(this::run);
  }

  private void run(List<String> command) {
    replica.run(command.stream().map(this::renamed).toList());
  }

  private String renamed(String argument) {
    if (!argument.startsWith(Case.TAG)) {
      return argument;
    }
    String name = Case.TAG + datasets + ":" + argument.substring(Case.TAG.length());
    return argument.equals(Case.NEW_KEY) ? name + rounds : name;
  }
}
