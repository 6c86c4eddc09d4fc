package io.flotilla.node.shard.hooks;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.command.Command;

/**
 * A script's call of a node command.
 *
 * @param plain whether the script's client uses the plain port
 * @param stats the current statistics of the script's shard
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
public record NodeCall(
    Command command, byte[][] argv, boolean plain, GroupId shard, ShardStats stats) {}
