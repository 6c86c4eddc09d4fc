package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.statemachine.metadata.ApplyResult.Already;
import io.flotilla.statemachine.metadata.ApplyResult.Applied;
import io.flotilla.statemachine.metadata.ApplyResult.Conflict;
import io.flotilla.statemachine.metadata.ApplyResult.Invalid;
import org.junit.jupiter.api.Test;

/** The record of a migration from Redis changes by compare-and-set, from feature level 4. */
final class LiveMigrationRegistryTest {
  private MetadataStateMachine machine = new MetadataStateMachine();
  private long index;

  static LiveMigration.Builder copying(long revision) {
    return LiveMigration.newBuilder()
        .setRevision(revision)
        .setId("first")
        .setState(State.STATE_COPYING)
        .setRun(7)
        .setDatabases(1)
        .setSource("redis://old:6379");
  }

  private ApplyResult apply(MetadataEntry entry) {
    MetadataState before = machine.state();
    machine = MetadataStateMachine.of(before);
    ApplyResult result = machine.apply(++index, entry);
    MetadataInvariants.checkStep(before, machine.state());
    return result;
  }

  private ApplyResult put(LiveMigration.Builder migration) {
    return apply(MetadataEntry.newBuilder().setPutLiveMigration(migration).build());
  }

  @Test
  void delayedCutOverLosesToATakeover() {
    apply(Clusters.formPlain(4));
    put(copying(1));

    assertThat(put(copying(2).setRun(8))).isInstanceOf(Applied.class);
    assertThat(put(copying(2).setRun(8))).isInstanceOf(Already.class);
    assertThat(put(copying(2).setState(State.STATE_CUT_OVER))).isInstanceOf(Conflict.class);
  }

  @Test
  void endedMigrationCannotResume() {
    apply(Clusters.formPlain(4));
    put(copying(1));
    put(copying(2).setState(State.STATE_ABANDONED));

    assertThat(put(copying(3))).isInstanceOf(Conflict.class);
    assertThat(put(copying(3).setId("second"))).isInstanceOf(Applied.class);
  }

  @Test
  void settingsVersionAdvancesOnlyWithTheFence() {
    apply(Clusters.formPlain(4));
    long begun = put(copying(1)).version();
    put(copying(2).addUndoCommands("undo"));
    assertThat(machine.settingsVersion()).isEqualTo(begun);

    put(copying(3).setState(State.STATE_CUT_OVER));
    assertThat(machine.settingsVersion()).isEqualTo(index);
  }

  @Test
  void onlyTheCurrentRunChangesLibraries() {
    apply(Clusters.formPlain(4));
    put(copying(1));

    assertThat(loadLibrary(0)).isInstanceOf(Conflict.class);
    assertThat(loadLibrary(8)).isInstanceOf(Conflict.class);
    assertThat(loadLibrary(7)).isInstanceOf(Applied.class);
  }

  private ApplyResult loadLibrary(int run) {
    MetadataEntry.Builder entry = MetadataEntry.newBuilder();
    entry
        .getReplaceLibrariesBuilder()
        .setMigrationRun(run)
        .addLibrariesBuilder()
        .setName("lib")
        .setCode(ByteString.copyFromUtf8("#!lua name=lib"));
    return apply(entry.build());
  }

  @Test
  void invalidRecordIsRejected() {
    apply(Clusters.formPlain(4));

    assertThat(put(copying(1).setRun(0))).isInstanceOf(Invalid.class);
    assertThat(put(copying(1).setDatabases(17))).isInstanceOf(Invalid.class);
    assertThat(put(copying(1).setSource("x".repeat(1 << 20)))).isInstanceOf(Invalid.class);
  }

  @Test
  void leavingNeedsLevel6() {
    apply(Clusters.formPlain(5));

    assertThat(put(copying(1).setState(State.STATE_LEAVING))).isInstanceOf(Invalid.class);
  }

  @Test
  void delayedPromotionLosesToAnUndo() {
    apply(Clusters.formPlain(6));
    put(copying(1).setState(State.STATE_LEAVING));
    assertThat(loadLibrary(0)).isInstanceOf(Conflict.class);

    assertThat(put(copying(2).setState(State.STATE_RESUMED))).isInstanceOf(Applied.class);

    assertThat(put(copying(2).setState(State.STATE_PROMOTING))).isInstanceOf(Conflict.class);
    assertThat(put(copying(3).setState(State.STATE_PROMOTING))).isInstanceOf(Conflict.class);
    assertThat(loadLibrary(0)).isInstanceOf(Applied.class);
  }

  @Test
  void level7EnforcesTheTableOfStates() {
    apply(Clusters.formPlain(7));
    put(copying(1));

    assertThat(put(copying(2).setState(State.STATE_RESUMED))).isInstanceOf(Conflict.class);
    assertThat(put(copying(2).setId("cut-over").setState(State.STATE_LEFT)))
        .isInstanceOf(Conflict.class);
    assertThat(put(copying(2).setState(State.STATE_TAKEN_OVER))).isInstanceOf(Applied.class);
    assertThat(loadLibrary(0)).isInstanceOf(Applied.class);
  }

  @Test
  void nothingIsRecordedBelowLevel4() {
    apply(Clusters.formPlain(3));

    assertThat(put(copying(1))).isInstanceOf(Conflict.class);
    assertThat(machine.state().hasLiveMigration()).isFalse();
  }
}
