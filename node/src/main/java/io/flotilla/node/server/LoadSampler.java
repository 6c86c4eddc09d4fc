package io.flotilla.node.server;

import io.flotilla.node.guards.DiskGuard;
import io.flotilla.node.guards.MaxmemoryLimit;
import io.flotilla.node.guards.NodeMemory;
import io.flotilla.node.metrics.DurationHistogram;
import io.flotilla.node.metrics.IntervalPercentiles;
import io.flotilla.node.session.BoundCommand;
import io.flotilla.proto.console.Sample;
import io.flotilla.statemachine.command.CommandFlag;
import java.util.Collection;
import java.util.List;

/** Measures the node's load for the console's charts. Not thread-safe. */
final class LoadSampler {
  private final List<BoundCommand> commands;
  private final IntervalPercentiles latency;
  private final IntervalPercentiles fsyncs;
  private final NodeMemory memory;
  private final DiskGuard disk;
  private long lastCalls;
  private long lastNanos = System.nanoTime();

  LoadSampler(
      Collection<BoundCommand> commands,
      DurationHistogram fsyncs,
      NodeMemory memory,
      DiskGuard disk) {
    this.commands = List.copyOf(commands);
    // A blocking command takes as long as its client asks, which says nothing about the node.
    this.latency =
        new IntervalPercentiles(
            commands.stream()
                .filter(each -> !each.command().has(CommandFlag.BLOCKING))
                .map(BoundCommand::durations)
                .toList());
    this.fsyncs = new IntervalPercentiles(List.of(fsyncs));
    this.memory = memory;
    this.disk = disk;
    this.lastCalls = calls();
  }

  /** Returns the measurements since the previous call, labeled with this time. */
  Sample sample(long millis) {
    long nanos = System.nanoTime();
    long calls = calls();
    // The count falls only at CONFIG RESETSTAT.
    long newCalls = calls < lastCalls ? calls : calls - lastCalls;
    Sample.Builder sample =
        Sample.newBuilder()
            .setMillis(millis)
            .setCommandsPerSecond(
                Math.round(newCalls * 1e10 / Math.max(1, nanos - lastNanos)) / 10.0)
            .setDiskFreeBytes(disk.freeBytes())
            .setDiskTotalBytes(disk.totalBytes());
    lastCalls = calls;
    lastNanos = nanos;
    latency.advance();
    latency.micros(50).ifPresent(sample::setP50Micros);
    latency.micros(99).ifPresent(sample::setP99Micros);
    fsyncs.advance();
    fsyncs.micros(99).ifPresent(sample::setFsyncP99Micros);
    setMemory(sample);
    return sample.build();
  }

  private long calls() {
    return commands.stream().mapToLong(BoundCommand::calls).sum();
  }

  private void setMemory(Sample.Builder sample) {
    MaxmemoryLimit data = memory.dataLimit();
    // The live heap is known only as of the last collection, but is at least the data.
    long heapBytes = Math.max(memory.liveBytes(), data.usedBytes());
    long heapLimitBytes = memory.rejectThresholdBytes();
    if (data.maxBytes() > 0
        && (double) data.usedBytes() / data.maxBytes() >= (double) heapBytes / heapLimitBytes) {
      sample.setMemoryBytes(data.usedBytes()).setMemoryLimitBytes(data.maxBytes());
    } else {
      sample.setMemoryBytes(heapBytes).setMemoryLimitBytes(heapLimitBytes);
    }
  }
}
