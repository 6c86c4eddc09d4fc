package io.flotilla.chaos.harness;

import static io.flotilla.chaos.harness.SeededFault.NODE;
import static io.flotilla.chaos.harness.SeededFault.STATE_MACHINE;

import io.flotilla.chaos.harness.SeededFault.Edit;
import io.flotilla.chaos.workload.BankWorkload;
import io.flotilla.chaos.workload.PersistWorkload;
import io.flotilla.chaos.workload.PipelineWorkload;
import java.util.List;

/** The seeded faults in transactions across shards. */
final class TransactionFaults {
  private static final String ATTEMPT = STATE_MACHINE + "coordinator/Attempt.java";
  private static final String COMMIT = STATE_MACHINE + "coordinator/CommitProtocol.java";
  private static final String SHARD = STATE_MACHINE + "apply/ShardStateMachine.java";
  private static final int SECONDS = 30;

  /** Makes a resolver ignore keep-alives. Safety depends on no timer, so this is no bug. */
  private static final Edit IMPATIENT_RESOLVER =
      new Edit(
          STATE_MACHINE + "coordinator/Resolver.java",
          "new Seen(each.activity(), ",
          "new Seen(0, ");

  private TransactionFaults() {}

  static List<SeededFault> all() {
    return List.of(
        fault(
            "missing-fence",
            "a transaction that was resolved as aborted can still lock its home and commit",
            List.of("bank"),
            BankWorkload.WRONG_TOTAL,
            new Edit(
                STATE_MACHINE + "apply/TransactionParticipant.java",
                "sender.fence = Math.max(sender.fence, id.counter());",
                ""),
            IMPATIENT_RESOLVER,
            // A LOCK that reaches the home this late is too rare otherwise. The delay is no bug.
            new Edit(
                ATTEMPT,
                "      exchange(all, false);",
                """
                if (id != null && id.counter() % 32 == 0 && rounds == 1 && all.size() > 1) {
                  exchange(all.stream().filter(each -> each != home).toList(), false);
                  java.util.concurrent.locks.LockSupport.parkNanos(1_800_000_000L);
                  all = List.of(home);
                }
                exchange(all, false);
                """)),
        fault(
            "early-forget",
            "a coordinator drops the commit record before it sends the COMMITs",
            List.of("bank"),
            BankWorkload.WRONG_TOTAL,
            IMPATIENT_RESOLVER,
            // The delay stands for a coordinator that stalls at this point, and is no bug.
            new Edit(
                COMMIT,
                "shards.count(Shards.Event.COMMIT);",
                """
                var forget = new TransactionStep.Forget(List.of(id));
                shards.exchange(List.of(new Shards.Request(home.shard, forget, null)));
                java.util.concurrent.locks.LockSupport.parkNanos(id.counter() % 32 == 0 ? 1_800_000_000L : 0);
                """)),
        fault(
            "one-read-round",
            "a read across shards does not validate the versions that it saw",
            List.of("bank"),
            BankWorkload.WRONG_TOTAL,
            new Edit(
                ATTEMPT,
                "reads.validate(participants.values(), time.forSteps(), readsWait());",
                "")),
        fault(
            "swept-locked-key",
            "a sweep removes a key that expires while a transaction has locked it",
            List.of("persist"),
            PersistWorkload.WRONG_KEYS,
            new Edit(
                SHARD,
                "if (!locks.isLocked(each)) {\n            databases.at(each.database()).expire(",
                "{ databases.at(each.database()).expire("),
            new Edit(
                SHARD,
                ".filter(key -> !locks.isLocked(key))\n        .limit(limit)",
                ".limit(limit)")),
        fault(
            "backup-ignores-records",
            "a backup lacks the writes of transactions that are decided but not yet on every shard",
            List.of("bank", "backup"),
            BankWorkload.WRONG_TOTAL_IN_BACKUP,
            new Edit(NODE + "backup/ClusterSnapshot.java", "forEachPart(this::relayEffects);", ""),
            // Few backups fall between a DECIDE and its COMMITs otherwise. The delay is no bug.
            new Edit(
                COMMIT,
                "shards.count(Shards.Event.COMMIT);",
                "java.util.concurrent.locks.LockSupport.parkNanos(50_000_000L);")),
        fault(
            "reordered-pipeline",
            "a pipeline's commands for one shard overtake earlier ones for other shards",
            List.of("pipeline"),
            PipelineWorkload.WRONG_ORDER,
            new Edit(
                NODE + "forwarding/ForwardingStrand.java",
                "private boolean startsCoordinator(Pending first) {",
                """
                private boolean startsCoordinator(Pending first) {
                ForwardedRequest request = first.request;
                if (request.route() != null && queue.stream().allMatch(each -> each.request.mayJoinGroup())) {
                  List<Pending> later =
                      queue.stream().filter(each -> !request.route().equals(each.request.route())).toList();
                  queue.removeAll(later);
                  queue.addAll(later);
                  if (!request.needsCoordinator()) {
                    return false;
                  }
                }
                """)));
  }

  private static SeededFault fault(
      String name, String description, List<String> workloads, String foundBy, Edit... edits) {
    return new SeededFault(
        name,
        description,
        List.of(edits),
        List.of(),
        workloads,
        SECONDS,
        List.of(foundBy),
        SeededFault.Clients.ACROSS_SHARDS);
  }
}
