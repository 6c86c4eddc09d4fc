package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Sha1;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.IOException;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests which commands see a cached script, and which scripts are evicted. */
final class ScriptCacheTest {
  private static final String TEXT = "return(77)";
  private static final String DIGEST = Sha1.hex(Ascii.bytes(TEXT));

  private final PlainShard shard = raised();

  private static PlainShard raised() {
    PlainShard shard = new PlainShard();
    shard.apply(new LogEntry.Raise(0, FeatureLevel.SHARED_SCRIPTS));
    return shard;
  }

  @Test
  void scriptOfAReadIsHiddenFromTheLogUntilItsEntry() {
    shard.read(0, "EVAL_RO " + TEXT + " 0");

    assertThat(shard.read(0, "EVALSHA_RO " + DIGEST + " 0")).isEqualTo(Reply.integer(77));
    assertThat(shard.digest()).isEqualTo(raised().digest());
    assertThat(shard.runAtClusterPort("EVALSHA_RO " + DIGEST + " 0")).startsWith("-NOSCRIPT");
    assertThat(shard.runAtClusterPort("SCRIPT EXISTS " + DIGEST)).isEqualTo("[0]");
    shard.apply(new LogEntry.Scripts(0, shard.machine.localScripts().takeUnproposed()));
    assertThat(shard.runAtClusterPort("EVALSHA " + DIGEST + " 0")).isEqualTo("77");
  }

  @Test
  void scriptsOfReadsAreBoundedAndFlushed() {
    IntStream.range(0, 600).forEach(i -> shard.read(0, "EVAL_RO return(" + i + ") 0"));
    assertThat(shard.machine.localScripts().takeUnproposed()).hasSize(500);

    shard.read(0, "EVAL_RO " + TEXT + " 0");
    shard.run(0, "SCRIPT FLUSH");
    assertThat(shard.read(0, "EVALSHA_RO " + DIGEST + " 0")).isEqualTo(ScriptRunner.NO_SCRIPT);
    assertThat(shard.machine.localScripts().takeUnproposed()).isEmpty();
  }

  @Test
  void loggedReadCachesItsScriptFromLevel4() {
    String[] lines = {"EVAL_RO " + TEXT + " 0", "SCRIPT EXISTS " + DIGEST};
    assertThat(new PlainShard().exec(0, lines)).isEqualTo("[77, [0]]");

    shard.run(0, lines[0]);
    assertThat(shard.run(0, lines[1])).isEqualTo("[1]");
  }

  @Test
  void itemThatLackedItsScriptNeverRunsUnderItsNumber() {
    BatchItem call = shard.forwarded(0, "EVALSHA " + DIGEST + " 0");
    BatchItem load = new BatchItem.Single(Notation.arguments("SCRIPT LOAD " + TEXT));

    assertThat(shard.batch(call, load, call))
        .startsWith(Reply.NoReply.MISSING_SCRIPT)
        .endsWith(Reply.NoReply.SKIPPED);
  }

  @Test
  void evalDoesNotEvictLoadedScriptsEvenAfterARestore() throws IOException {
    shard.run(0, "SCRIPT LOAD " + TEXT);
    shard.restore(shard.snapshot());
    fill("EVAL return(-%d) 0");

    assertThat(shard.machine.scriptCounts().scripts()).isEqualTo(ScriptCache.MAX_SCRIPTS);
    assertThat(shard.run(0, "EVALSHA " + DIGEST + " 0")).isEqualTo("77");
  }

  @Test
  void loadedScriptsLeaveRoomForEval() {
    fill("SCRIPT LOAD return(-%d)");
    IntStream.range(0, 500).forEach(i -> shard.run(0, "EVAL return(" + i + ") 0"));

    assertThat(shard.run(0, "EVALSHA " + DIGEST + " 0")).isEqualTo("77");
  }

  /** The loaded script loses its code to dense scripts, which are then evicted before it. */
  @Test
  void restoredReplicaHasCompiledTheSameScripts() throws IOException {
    shard.run(0, "SCRIPT LOAD " + TEXT);
    for (int i = 0; i < 5; i++) {
      shard.run(0, "EVAL return(" + i + "+a".repeat(45_000) + ") 0");
    }
    fill("EVAL return(-%d) 0");
    byte[] snapshot = shard.snapshot();
    shard.read(0, "EVALSHA_RO " + DIGEST + " 0");
    long steps = shard.reads.steps();

    shard.restore(snapshot);
    shard.read(0, "EVALSHA_RO " + DIGEST + " 0");
    assertThat(shard.reads.steps()).isEqualTo(steps);
  }

  private void fill(String format) {
    IntStream.range(0, ScriptCache.MAX_SCRIPTS).forEach(i -> shard.run(0, format.formatted(i)));
  }
}
