package io.flotilla.chaos.harness;

import io.flotilla.chaos.check.ExpiryChecker;
import io.flotilla.chaos.nemesis.LivenessCheck;
import io.flotilla.chaos.nemesis.Quarantines;
import io.flotilla.chaos.nemesis.StalledTruncation;
import io.flotilla.chaos.workload.PipelineWorkload;
import java.util.List;
import java.util.stream.Stream;

/**
 * A bug injected into a copy of the product to verify that a chaos run detects it.
 *
 * <p>The product has no switch for it: the harness edits a copy of a source file, compiles it
 * against a distribution, and runs nodes from a copied distribution with those classes. Releases
 * therefore never contain the bug. If the source no longer matches, the build fails with an error,
 * which fails the self-test.
 *
 * @param description a one-sentence description of the bug
 * @param edits the source edits
 * @param faults the faults of the run that detects it
 * @param workloads the workloads of that run
 * @param seconds the duration of one attempt
 * @param foundBy a violation proves detection only if it contains one of these strings, because a
 *     busy host can cause other violations
 */
record SeededFault(
    String name,
    String description,
    List<Edit> edits,
    List<String> faults,
    List<String> workloads,
    int seconds,
    List<String> foundBy,
    Clients clients) {
  /** The ports that a run's clients use. */
  enum Clients {
    CLUSTER,
    /** The plain ports of a cluster with one shard. */
    PLAIN,
    /** The plain port of a single node with three shards. */
    ACROSS_SHARDS
  }

  /** Creates a bug that a run with cluster clients detects. */
  SeededFault(
      String name,
      String description,
      List<Edit> edits,
      List<String> faults,
      List<String> workloads,
      int seconds,
      List<String> foundBy) {
    this(name, description, edits, faults, workloads, seconds, foundBy, Clients.CLUSTER);
  }

  /**
   * One edit of one source file.
   *
   * @param file a path relative to the repository root, or a patched source below {@link #RATIS}
   * @param find text that must occur exactly once
   * @param replace the replacement text
   */
  record Edit(String file, String find, String replace) {}

  /** Violations in which a write reported as failed was read or is in the log. */
  private static final List<String> FAILED_BUT_APPLIED =
      List.of(
          "G1A: ",
          "failed write is in the log",
          "times, expected at most",
          "although its add failed",
          "although its push failed");

  private static final List<String> STALE =
      List.of(
          "not linearizable",
          "read matches no log position allowed by real-time order",
          "_REALTIME: ",
          "does not contain it");

  private static final String DIGESTS_DIFFER = "VERIFY_VERDICT_DIFFER";

  static final String NODE = "node/src/main/java/io/flotilla/node/";
  static final String STATE_MACHINE = "statemachine/src/main/java/io/flotilla/statemachine/";

  /** Keeps a node that lost committed entries running, so that the checkers must find the loss. */
  private static final Edit NO_ROLLBACK_DETECTION =
      new Edit(
          NODE + "rollback/DirectoryHistory.java",
          "if (!isRejected()) {",
          "if (reason.isEmpty()) {");

  /** The prefix of Ratis's sources, which the build generates by applying the patches. */
  static final String RATIS = "org/apache/ratis/";

  /** Returns all seeded faults in the order in which they run. */
  static List<SeededFault> all() {
    return Stream.of(withinShards(), TransactionFaults.all(), ArchiveFaults.all())
        .flatMap(List::stream)
        .toList();
  }

  private static List<SeededFault> withinShards() {
    return List.of(
        new SeededFault(
            "reply-before-commit",
            "a SET is acknowledged when its entry is submitted to the log",
            List.of(
                new Edit(
                    NODE + "shard/ShardProposer.java",
                    """
                              log.propose(batch);
                            }
                          } catch (RuntimeException | Error e) {
                    """,
                    """
                              log.propose(batch);
                              boolean onlySets =
                                  batch.batch().items().stream()
                                      .allMatch(item ->
                                          item instanceof io.flotilla.statemachine.log.BatchItem.Single one
                                              && one.argv()[0].length == 3
                                              && (one.argv()[0][0] | 32) == 's');
                              if (onlySets && markCompleted(batch)) {
                                Reply[] replies = new Reply[batch.count];
                                java.util.Arrays.fill(replies, Reply.OK);
                                batch.complete(replies);
                              }
                            }
                          } catch (RuntimeException | Error e) {
                    """)),
            List.of("pause", "transfer"),
            List.of("register"),
            40,
            List.of(
                "not linearizable",
                "acknowledged",
                "read matches no log position allowed by real-time order")),
        new SeededFault(
            "read-without-round",
            "a leader serves reads without confirming its leadership",
            List.of(
                new Edit(
                    NODE + "shard/readindex/ReadIndexRounds.java",
                    "          if (check.isConfirmed()) {",
                    "          if (check.isConfirmed() || point.term() >= 0) {"),
                new Edit(
                    NODE + "raft/Watchdog.java",
                    "  private void checkAll() {",
                    "  private void checkAll() {\n    if (System.nanoTime() != 0) {\n      return;\n    }")),
            List.of("isolate"),
            List.of("pinned"),
            60,
            STALE),
        new SeededFault(
            "not-leader-for-appended",
            "a write already submitted to the log gets MOVED when leadership is lost",
            List.of(
                new Edit(
                    NODE + "shard/ShardProposer.java",
                    """
                        failWaiting(new Failure.NotLeader(log.leader()), false);
                    """,
                    """
                        failWaiting(new Failure.NotLeader(log.leader()), false);
                        List<WriteBatch> failed = new ArrayList<>();
                        synchronized (lock) {
                          for (WriteBatch batch : pending.values()) {
                            batch.completed = true;
                            failed.add(batch);
                          }
                          pending.clear();
                        }
                        for (WriteBatch batch : failed) {
                          batch.fail(new Failure.NotLeader(log.leader()));
                        }
                    """)),
            List.of("pause", "isolate"),
            List.of("append", "set", "queue"),
            90,
            FAILED_BUT_APPLIED),
        new SeededFault(
            "unknown-as-failure",
            "an unknown outcome is reported as CLUSTERDOWN, which clients retry",
            List.of(
                new Edit(
                    NODE + "session/ErrorReplies.java",
                    "Reply.error(\"TIMEOUT outcome unknown: \" + unknown.reason());",
                    "CLUSTER_DOWN;")),
            List.of("pause", "isolate", "halves"),
            List.of("append", "set", "counter"),
            60,
            FAILED_BUT_APPLIED),
        new SeededFault(
            "replica-read",
            "replicas serve reads on connections that did not send READONLY",
            List.of(
                new Edit(
                    NODE + "session/LocalShardAccess.java",
                    "entry.readsReplicas() && session.client().isReadOnly();",
                    "entry.readsReplicas();")),
            List.of("isolate", "transfer"),
            List.of("append", "register", "set"),
            60,
            STALE),
        new SeededFault(
            "local-clock",
            "each replica uses its local clock instead of the replicated clock",
            List.of(
                new Edit(
                    STATE_MACHINE + "apply/ShardStateMachine.java",
                    "Math.max(state.replicatedTimeMillis, entry.timestampMillis());",
                    "Math.max(state.replicatedTimeMillis, System.currentTimeMillis());")),
            List.of("stutter"),
            List.of("ttl"),
            20,
            List.of(DIGESTS_DIFFER)),
        new SeededFault(
            "own-clock",
            "a node trusts its wall clock instead of the majority's",
            List.of(
                new Edit(
                    NODE + "timing/MajorityClock.java",
                    "if (followsWallClock) {",
                    "if (wall > 0) {")),
            List.of("clock-jump", "transfer"),
            List.of("ttl"),
            60,
            List.of(ExpiryChecker.EARLY)),
        new SeededFault(
            "chance-spop",
            "SPOP picks a different random member on each replica",
            List.of(
                new Edit(
                    STATE_MACHINE + "commands/sets/SetRandomCommands.java",
                    "      for (long rank : RandomSample.distinct(set.size(), count, context.random())) {",
                    "      for (long rank :\n          new long[] {"
                        + "java.util.concurrent.ThreadLocalRandom.current().nextLong(set.size())}) {")),
            List.of("transfer"),
            List.of("pop"),
            20,
            List.of(DIGESTS_DIFFER, "was delivered")),
        new SeededFault(
            "ttl-lost-in-snapshot",
            "keys lose their TTL when loaded from a snapshot",
            List.of(
                new Edit(
                    STATE_MACHINE + "snapshot/KeyCodec.java",
                    "ValueCodec.decode(source, to.hash()), expiresAt, version);",
                    "ValueCodec.decode(source, to.hash()), expiresAt < 0 ? expiresAt : Expirable.NEVER, version);")),
            List.of("kill", "snapshot"),
            List.of("ttl"),
            45,
            List.of(DIGESTS_DIFFER, "still exists")),
        new SeededFault(
            "snapshot-time-ahead",
            "a snapshot's replicated clock is ahead of its data",
            List.of(
                new Edit(
                    STATE_MACHINE + "apply/ShardState.java",
                    ".setMachineTimeMillis(replicatedTimeMillis)",
                    ".setMachineTimeMillis(replicatedTimeMillis + 60_000)")),
            List.of("kill", "snapshot"),
            List.of("ttl"),
            45,
            List.of(DIGESTS_DIFFER)),
        new SeededFault(
            "snapshot-off-by-one",
            "a snapshot's index is one too low, so its last entry is applied twice",
            List.of(
                new Edit(
                    STATE_MACHINE + "apply/ShardState.java",
                    "            .setIndex(index)\n            .setMachineTimeMillis",
                    "            .setIndex(index - 1)\n            .setMachineTimeMillis"),
                new Edit(
                    STATE_MACHINE + "apply/ShardSnapshot.java",
                    "    this.index = index;",
                    "    this.index = index - 1;")),
            List.of("kill", "snapshot"),
            List.of("append", "counter", "queue"),
            60,
            List.of(DIGESTS_DIFFER, "DUPLICATE: ", "was delivered")),
        new SeededFault(
            "truncated-log",
            "a log that is shorter than its recorded durable index is accepted",
            List.of(
                new Edit(
                    NODE + "raft/storage/LogPreflight.java",
                    "    if (end < mark.index()) {",
                    "    if (end < -1 - mark.index()) {"),
                new Edit(
                    NODE + "raft/storage/LogPreflight.java",
                    "    boolean mayBeTorn = last && s.open && next > mark.index();",
                    "    boolean mayBeTorn = last && s.open;"),
                new Edit(
                    NODE + "raft/storage/JournalFile.java",
                    "position < durableEnd || hasBatchAfter(ring, position, id)",
                    "position < 0"),
                NO_ROLLBACK_DETECTION),
            List.of("forget"),
            List.of("append", "register", "set"),
            60,
            List.of(
                "LOST_APPEND: ",
                "not linearizable",
                "but in the log 0 times",
                "does not contain it")),
        new SeededFault(
            "append-before-disk",
            "a retransmitted append is acknowledged while its entries are only queued for"
                + " the disk",
            List.of(
                new Edit(
                    NODE + "raft/transport/DurableAppendAcks.java",
                    "    if (request.getEntriesCount() == 0) {",
                    "    if (request.getEntriesCount() >= 0) {"),
                NO_ROLLBACK_DETECTION),
            List.of("still-disk"),
            List.of("append", "register", "set"),
            60,
            List.of(
                "LOST_APPEND: ",
                "not linearizable",
                "but in the log 0 times",
                "does not contain it")),
        new SeededFault(
            "torn-tail-refused",
            "a node rejects a log whose unsynced sectors reached the disk out of order",
            List.of(
                new Edit(
                    NODE + "raft/storage/LogSegmentParser.java",
                    "onlyZeros(from, to)",
                    "from < 0")),
            List.of("power-loss"),
            List.of("append", "register"),
            60,
            List.of("exited unexpectedly with exit code 65", Quarantines.UNEXPECTED)),
        new SeededFault(
            "stale-flush-index",
            "a leader counts itself toward the quorum using the flush index from before a"
                + " queued truncation",
            List.of(
                new Edit(
                    RATIS + "server/raftlog/segmented/SegmentedRaftLogWorker.java",
                    "return Math.min(flushIndexLimit, flushIndex.get());",
                    "return flushIndex.get();"),
                // Otherwise the marker rises to the stale index, and the node refuses to restart.
                new Edit(
                    NODE + "raft/storage/DurabilityMarker.java",
                    "long index = flushIndex.getAsLong();",
                    "long index = -1;"),
                NO_ROLLBACK_DETECTION),
            List.of("stalled-truncation"),
            List.of("register"),
            60,
            List.of(StalledTruncation.LOST, "but in the log 0 times")),
        new SeededFault(
            "vote-by-configuration",
            "a voter rejects a candidate that is not in its own, outdated configuration",
            List.of(
                new Edit(
                    RATIS + "server/impl/VoteContext.java",
                    "return RaftPeer.newBuilder().setId(candidateId).build();",
                    "return null;")),
            List.of("lose-after-change"),
            List.of("register"),
            10,
            List.of(LivenessCheck.NO_SERVICE)),
        new SeededFault(
            "unserved-after-sweep",
            "a sweep leaves blocked clients to the next command, which may be a read on the leader",
            List.of(
                new Edit(
                    STATE_MACHINE + "apply/ShardStateMachine.java",
                    "state.featureLevel >= FeatureLevel.SERVE_AFTER_EVERY_ENTRY",
                    "state.featureLevel < 0"),
                new Edit(
                    STATE_MACHINE + "apply/ShardStateMachine.java",
                    "!(item instanceof BatchItem.LocalRead)",
                    "item != null")),
            List.of("clients"),
            List.of("stream"),
            30,
            List.of(DIGESTS_DIFFER, "were never delivered")),
        new SeededFault(
            "cut-one-by-one",
            "a backup pauses and snapshots the shards one at a time",
            List.of(
                new Edit(
                    NODE + "backup/ClusterSnapshot.java",
                    "      MakeCutResponse response = ",
                    "      nodes.hold(part.leader, part.request, NO_HOLD);"
                        + " java.util.concurrent.locks.LockSupport.parkNanos(part.shard.getNumber() * 100_000_000L);"
                        + " nodes.hold(part.leader, part.request, MAX_HOLD); MakeCutResponse response = ")),
            List.of("transfer"),
            List.of("backup"),
            120,
            List.of("is missing write")),
        slotMoveFault(
            "no-slot-check",
            "a shard applies writes to a slot that it has frozen or no longer owns",
            new Edit(
                STATE_MACHINE + "apply/RequiredSlots.java",
                "if (state.ownership.owns(slot)) {",
                "if (slot >= 0) {")),
        slotMoveFault(
            "late-thaw",
            "the source serves slots again after their copy is sealed",
            new Edit(
                NODE + "migration/SlotMover.java",
                "reached(Point.SEALED, batch);",
"""
rpc.step(shard(shardId), finishStep(batch), CUT_OVER_STEP_TIMEOUT);
source.sleep(Duration.ofMillis(200));
MoveStep.Builder again = MoveStep.newBuilder().setNumber(batch.getNumber() + 1);
again.getFreezeBuilder().addAllSlots(EntryCodec.ranges(SlotRanges.slots(batch.getSlotsList())));
rpc.step(shard(shardId), again.build(), CUT_OVER_STEP_TIMEOUT);
"""),
            new Edit(
                NODE + "migration/SlotMover.java",
                "reached(Point.TOLD_BOTH, decided);",
                "rpc.step(shard(shardId), step.toBuilder().setNumber(step.getNumber() + 1).build(), CUT_OVER_STEP_TIMEOUT);")),
        slotMoveFault(
            "lost-tail",
            "writes made while slots are copied do not reach the destination",
            new Edit(
                STATE_MACHINE + "apply/SlotExport.java",
                "if (migratingKeys == 0) {",
                "if (migratingKeys >= 0) {"),
            new Edit(
                NODE + "migration/SlotMover.java",
                "throw new SlotExport.ExportFailedException(\"the copied slots differ"
                    + " from the source\");",
                "")),
        new SeededFault(
            "out-of-order-apply",
            "followers apply the commands of an entry in reverse order",
            List.of(
                new Edit(
                    NODE + "shard/ShardReplica.java",
                    "          applyControl(term, index, entry);\n        }",
                    """
                      applyControl(
                          term,
                          index,
                          entry instanceof LogEntry.Batch b
                              ? new LogEntry.Batch(
                                  b.id(), b.timestampMillis(), b.items().reversed())
                              : entry);
                    }\
                    """)),
            List.of("kill", "transfer"),
            List.of("append", "queue"),
            45,
            List.of(DIGESTS_DIFFER, "INCOMPATIBLE_ORDER: ", "was delivered")),
        forwardingFault(
            "no-deduplication",
            "a forwarded command runs again when it is resent",
            PipelineWorkload.WRONG_REPLY,
            new Edit(
                STATE_MACHINE + "apply/Deduplicator.java",
                "if (outcome != Outcome.NOT_APPLIED || number < window.floor()) {",
                "if (number < window.floor()) {")),
        forwardingFault(
            "gaps-accepted",
            "a forwarded command runs although the previous command of its run is missing",
            PipelineWorkload.WRONG_REPLY,
            new Edit(
                STATE_MACHINE + "apply/Deduplicator.java",
                "item.hasPrevious() ? window.get(item.previousNumber()) : Outcome.RAN;",
                "Outcome.RAN;"),
            // Gaps are too rare otherwise. A leader that only rejects commands is still correct.
            new Edit(
                NODE + "forwarding/ReceivedRun.java",
                "var unused = strand.submit(part);",
                """
                if (execute.numbers() != null && parts.indexOf(part) == 0 && execute.attempt() % 64 == 0) {
                  part.failed(new Failure.Overloaded("seeded gap"));
                  continue;
                }
                var unused = strand.submit(part);\
                """)),
        forwardingFault(
            "unlogged-reads",
            "the reads of a run with a write are not logged, so a resent read sees a later write",
            PipelineWorkload.WRONG_REPLY + " to GET",
            new Edit(
                NODE + "forwarding/ReceivedRun.java",
                "} else if (numbers == null) {",
                "} else if (numbers == null || isGet(call)) {"),
            new Edit(
                NODE + "forwarding/ReceivedRun.java",
                "int position = parts.size();",
                "int position = (int) parts.stream().filter(part -> !isGet(part.call)).count();"),
            new Edit(
                NODE + "forwarding/ReceivedRun.java",
                "private void start() {",
                """
                private static boolean isGet(Call call) {
                  return call.item() instanceof BatchItem.Single one && one.argv()[0][0] == 'G';
                }
                private void start() {
                """)));
  }

  /** Broken connections between nodes make them resend commands that have already run. */
  private static SeededFault forwardingFault(
      String name, String description, String foundBy, Edit... edits) {
    return new SeededFault(
        name,
        description,
        List.of(edits),
        List.of("lossy"),
        List.of("pipeline"),
        15,
        List.of(foundBy),
        Clients.PLAIN);
  }

  private static SeededFault slotMoveFault(String name, String description, Edit... edits) {
    return new SeededFault(
        name,
        description,
        List.of(edits),
        List.of("clients"),
        List.of("slots", "register", "set", "queue"),
        20,
        List.of("not linearizable", "but in the log 0 times", "does not contain it"));
  }

  /** Whether the run uses plain ports. */
  boolean plain() {
    return clients != Clients.CLUSTER;
  }

  /** Whether this violation is evidence of this particular bug. */
  boolean isDetectedBy(String violation) {
    return foundBy.stream().anyMatch(violation::contains);
  }
}
