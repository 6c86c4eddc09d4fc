package io.flotilla.node.transactions;

/**
 * Violations of the rules in docs/decisions/0045-local-reads.md, and the scenario that detects
 * each.
 */
enum LeaseBug {
  // 1. Lease
  LEASE_NEVER_ENDS(
      LeaseScenario.REPLACED_LEADER,
      "node.shard.lease.ShardLeases",
      "&& [lease.isValid(node.clocks, log)]",
      "log.currentTerm() == lease.term()"),
  LEASE_FROM_CONFIRMATION(
      LeaseScenario.LATE_RESPONSES,
      "node.shard.lease.ShardLeases",
      "asLeader = [lease];",
      "Lease.begin(node.clocks, log)"),

  // 2. Read
  MONOTONIC_CLOCK_ONLY(
      LeaseScenario.SUSPEND,
      "node.shard.lease.Lease",
      "[clocks.wallMillis().getAsLong() - startWallMillis]",
      "0"),
  WALL_CLOCK_ONLY(
      LeaseScenario.STOPPED_WALL_CLOCK,
      "node.shard.lease.Lease",
      "[clocks.nanoTime().getAsLong() - startNanos]",
      "0"),
  READ_BEFORE_APPLY(
      LeaseScenario.UNAPPLIED_WRITES,
      "node.shard.LocalReader",
      "[readIndex <= machine.appliedIndex()]",
      "true"),
  FORWARDED_READ_BEFORE_APPLY(
      LeaseScenario.UNAPPLIED_WRITES,
      "node.shard.LoopBatcher",
      "submitLeaseReads(leaseReads, [leaseIndex])",
      "0"),
  READ_OVERTAKES_ROUND(
      LeaseScenario.CLUSTER_PORT, "node.shard.LoopBatcher", "awaitsRound = [true]", "false"),
  PIPELINE_STAYS_IN_ROUNDS(
      LeaseScenario.CLUSTER_PORT, "node.shard.ShardStrand", "[batcher.hasLease()]", "false"),

  // 3. Wait
  NO_COMMIT_WAIT(
      LeaseScenario.REPLACED_LEADER, "node.shard.lease.CommitLimit", "[mustWait] ?", "false"),
  NO_WAIT_AFTER_OWN_TERM(
      LeaseScenario.TRANSFER,
      "node.shard.lease.CommitLimit",
      "[leaderTerm != waitedTerm]",
      "leaderTerm > waitedTerm + 1"),
  WAIT_WITHOUT_MARGIN(
      LeaseScenario.SLOW_LEADER_CLOCK,
      "node.shard.lease.CommitLimit",
      "electedNanos + [Lease.WAIT_NANOS]",
      "Lease.MILLIS * 1_000_000"),

  // 4. Flag
  APPLIED_FLAG_ONLY(
      LeaseScenario.UNAPPLIED_SETTING,
      "node.shard.lease.CommitLimit",
      "[log.mayHaveEntry(appliedIndex, EntryCodec::maySettle)]",
      "false"),
  WAIT_WITHOUT_FLAG(
      LeaseScenario.NEW_LEADER, "node.shard.lease.CommitLimit", "[hasLeases] ||", "true"),

  // 5. Grant
  GRANT_UNCONFIRMED(
      LeaseScenario.REPLACED_LEADER,
      "node.shard.lease.ShardLeases",
      "[new OriginTerm(follower, lease.term()).confirms(log.self(), point)]",
      "true"),
  GRANT_FROM_LEASE(
      LeaseScenario.REPLACED_LEADER,
      "node.shard.lease.ShardLeases",
      "[new OriginTerm(follower, lease.term()).confirms(log.self(), point)]",
      "hasLease()"),
  LEASE_FROM_GRANT(
      LeaseScenario.LATE_RESPONSES,
      "node.shard.lease.ShardLeases",
      "asFollower = [grant];",
      "new LeaseGrant(new LeaseRequest(1, log.group(), Lease.begin(node.clocks, log)),"
          + " grant.floorIndex(), grant.horizonMillis())"),
  GRANT_NEVER_ENDS(
      LeaseScenario.PAUSE,
      "node.shard.lease.ShardLeases",
      "[grant.request().lease().isValid(node.clocks, log)]",
      "log.currentTerm() == grant.request().lease().term()"),

  // 6. Hold
  COMMIT_WITHOUT_HOLDER(
      LeaseScenario.ISOLATED_FOLLOWER,
      "node.shard.lease.CommitLimit",
      "[matchIndex < limit]",
      "false"),
  HOLD_WITHOUT_MARGIN(
      LeaseScenario.SLOW_FOLLOWER_CLOCK,
      "node.shard.lease.Hold",
      "endNanos = nowNanos + [Lease.WAIT_NANOS]",
      "Lease.MILLIS * 1_000_000"),
  NO_FLOOR(LeaseScenario.LATE_ENTRIES, "node.shard.lease.ShardLeases", "[grant.floorIndex()]", "0"),

  // 7. Pending keys
  NO_PENDING_KEYS(
      LeaseScenario.UNAPPLIED_WRITES,
      "statemachine.apply.LeaseReads",
      "if ([pending.mayChange(argv[key], state.get())])",
      "false"),
  NAMED_KEYS_ONLY(
      LeaseScenario.SCRIPTS,
      "statemachine.apply.PendingKeys",
      "[lastChangeOfAll > state.index]",
      "false"),
  ALL_KEYS_PENDING(
      LeaseScenario.READS_ARE_LOCAL,
      "statemachine.apply.PendingKeys",
      "[lastChangeOfAll > state.index]",
      "true"),
  IGNORES_UNDECODED_ENTRIES(
      LeaseScenario.LARGE_VALUES, "node.shard.lease.ShardLeases", "[log.persistedIndex()]", "0"),
  IGNORES_BLOCKED_CLIENTS(
      LeaseScenario.BLOCKED_CLIENTS,
      "statemachine.apply.PendingKeys",
      "[state.blocked.waiters.mayChange(bucket)]",
      "false"),
  NO_HORIZON(LeaseScenario.EXPIRATIONS, "node.shard.lease.ShardLeases", "+ [HORIZON_MILLIS]", "0"),
  LOCAL_READ_IGNORES_LOCKS(
      LeaseScenario.LOCKS,
      "statemachine.apply.LeaseReads",
      "[executor.locks().mustWait(scope, command, argv)]",
      "false"),

  // 8. Lag
  GRANT_WHILE_BEHIND(
      LeaseScenario.STOPPED_HOLDER,
      "node.shard.lease.Hold",
      "[matchIndex >= requiredIndex]",
      "true"),
  GRANT_AFTER_DELAY(
      LeaseScenario.SLOW_HOLDER,
      "node.shard.lease.Hold",
      "[nowNanos - awaitedNanos > MAX_LAG_NANOS]",
      "false");

  final LeaseScenario scenario;
  private final String type;
  private final String quotation;
  private final String replacement;

  LeaseBug(LeaseScenario scenario, String type, String quotation, String replacement) {
    this.scenario = scenario;
    this.type = type;
    this.quotation = quotation;
    this.replacement = replacement;
  }

  MutatedClasses.Mutation mutation() {
    return new MutatedClasses.Mutation(name(), type, quotation, replacement);
  }

  /** A part of the message with which its scenario must fail. */
  String symptom() {
    return switch (this) {
      case ALL_KEYS_PENDING, PIPELINE_STAYS_IN_ROUNDS -> LeaseCosts.LOCAL_READS;
      case WAIT_WITHOUT_FLAG, GRANT_WHILE_BEHIND, GRANT_AFTER_DELAY -> LeaseCosts.WRITE_DELAY;
      case COMMIT_WITHOUT_HOLDER -> "a commit passes an active hold";
      default -> "no serial order";
    };
  }
}
