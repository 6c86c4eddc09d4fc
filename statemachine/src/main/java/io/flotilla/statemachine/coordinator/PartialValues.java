package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.TransferCodec;
import io.flotilla.statemachine.transactions.ValueTransfer;
import io.flotilla.statemachine.transactions.ValueTransfer.Description;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;

/**
 * Fetches values on which a command has the same outcome as on the stored ones, but which contain
 * little more than its {@link ReadPattern}. The first round returns small values and describes
 * large ones. Later rounds fetch the parts of those that matter.
 */
final class PartialValues {
  private final Execution execution;
  private final Shards shards;
  private final Command command;
  private final ReadPattern pattern;
  private final List<DatabaseKey> keys;
  private final NavigableMap<DatabaseKey, Operand> existing = new TreeMap<>();

  PartialValues(Execution execution, Shards shards, Command command, List<DatabaseKey> keys) {
    this.execution = execution;
    this.shards = shards;
    this.command = command;
    this.pattern = ReadPattern.of(command);
    this.keys = keys;
  }

  /** Fetches the values, and returns the arguments with which the command must run on them. */
  byte[][] fetch(byte[][] argv, List<DatabaseKey> sources) {
    describe(new TreeSet<>(sources));
    List<Operand> inputs =
        sources.stream().filter(existing::containsKey).map(this::operand).toList();
    // Otherwise the command fails, which it also does on placeholders.
    boolean areSets = inputs.stream().allMatch(Operand::hasMembers);
    if (pattern == ReadPattern.TRANSFER) {
      if (existing.size() == 2) {
        operand(keys.getLast()).keepTypeRelativeTo(operand(keys.getFirst()));
      }
    } else if (areSets && !inputs.stream().allMatch(Operand::isWhole)) {
      if (pattern == ReadPattern.INTERSECTION && inputs.size() == sources.size()) {
        fetchMembersOf(Collections.min(inputs, Comparator.comparingLong(Operand::size)), inputs);
      } else if (pattern == ReadPattern.DIFFERENCE && existing.containsKey(sources.getFirst())) {
        fetchMembersOf(inputs.getFirst(), inputs);
      } else if (pattern == ReadPattern.RANGE || pattern == ReadPattern.AREA) {
        return fetchSelected(inputs.getFirst(), argv);
      }
    }
    return argv;
  }

  List<Workspace.Stored> values() {
    return new TreeSet<>(keys)
        .stream()
            .map(key ->
                new Workspace.Stored(
                    key, existing.containsKey(key) ? operand(key).payload() : null))
            .toList();
  }

  /** Replaces a transferred placeholder with the source's payload, which is not decoded here. */
  Workspace.Change complete(Workspace.Change change) {
    if (pattern != ReadPattern.TRANSFER
        || change.stored().payload() == null
        || operand(keys.getFirst()).isWhole()) {
      return change;
    }
    Operand source = operand(keys.getFirst());
    source.fetchWhole();
    return new Workspace.Change(
        new Workspace.Stored(change.stored().key(), source.payload()), change.events());
  }

  private Operand operand(DatabaseKey key) {
    return requireNonNull(existing.get(key));
  }

  private void describe(Set<DatabaseKey> sources) {
    NavigableMap<DatabaseKey, Supplier<Reply>> replies = new TreeMap<>();
    for (DatabaseKey key : new TreeSet<>(keys)) {
      boolean isSource = sources.contains(key);
      long maxBytes =
          isSource && pattern == ReadPattern.SOURCES ? Long.MAX_VALUE : shards.smallValueBytes();
      replies.put(
          key,
          execution.send(key.database(), ValueTransfer.describe(key.key(), maxBytes, isSource)));
    }
    replies.forEach((key, reply) -> {
      Description description = Description.of(reply.get());
      if (description != null) {
        existing.put(key, new Operand(execution, key, description));
      }
    });
  }

  /**
   * Fetches one input, and its members in the larger ones. The subsets keep the order of the
   * inputs' sizes, ties included, which determines the order of the reply and the rounding of sums.
   */
  private void fetchMembersOf(Operand iterated, List<Operand> inputs) {
    NavigableMap<Long, List<Operand>> bySize = new TreeMap<>();
    for (Operand each : new LinkedHashSet<>(inputs)) {
      bySize.computeIfAbsent(each.size(), unused -> new ArrayList<>()).add(each);
      if (each.size() <= iterated.size()
          || each.description.footprint() <= iterated.description.footprint()) {
        each.fetchWhole();
      }
    }
    byte[] members = inputs.stream().allMatch(Operand::isWhole) ? new byte[0] : membersOf(iterated);
    long size = 0;
    long sentBytes = 0;
    for (List<Operand> tied : bySize.values()) {
      size = tied.stream().anyMatch(Operand::isWhole) ? tied.getFirst().size() : size + 1;
      for (Operand each : tied) {
        if (!each.isWhole()) {
          sentBytes += members.length;
          each.fetchSubset(size, members);
        }
      }
    }
    if (sentBytes > shards.memoryBytes()) {
      throw execution.attempt.overLimit(Meter.replyTooLarge(shards.memoryBytes()));
    }
  }

  private static byte[] membersOf(Operand set) {
    ByteSink members = new ByteSink(256);
    byte[] payload = set.payload();
    if (payload != null) {
      TransferCodec.forEachMember(payload, members::block);
    }
    return members.toByteArray();
  }

  private byte[][] fetchSelected(Operand source, byte[][] argv) {
    int database = source.key.database();
    // The center of a search may be a member, which is then among the arguments.
    ByteSink members = new ByteSink(256);
    if (pattern == ReadPattern.AREA) {
      Arrays.stream(argv).forEach(members::block);
    }
    Reply ifAbsent = execution.runWithoutKeys(database, argv);
    Reply selected =
        ifAbsent instanceof Reply.Error
            ? ifAbsent
            : execution.send(database, ReadPattern.withoutDestination(command, argv)).get();
    if (!(selected instanceof Reply.Array array)) {
      source.fetchSubset(1, members.toByteArray()); // The command fails on this too.
      return argv;
    }
    array.elements().forEach(each -> members.block(((Reply.Bulk) each).bytes()));
    source.fetchSubset(0, members.toByteArray());
    return pattern == ReadPattern.AREA
        ? argv
        : new byte[][] {argv[0], argv[1], argv[2], Ascii.bytes("0"), Ascii.bytes("-1")};
  }
}
