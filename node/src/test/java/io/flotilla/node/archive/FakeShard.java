package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.commands.NodeCommands;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.LocalLog;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/** A replica whose log is a list, applied at once by a real state machine. */
final class FakeShard implements ArchivedShard {
  private static final CommandTable TABLE = NodeCommands.table(CommandGroups.ALL);

  private final FakeArchive cluster;
  private final GroupId group;
  private final ShardStateMachine machine = new ShardStateMachine(TABLE, 1, check -> {});
  private final List<LogEntry> entries = new ArrayList<>();

  /** Receives each entry that this replica appends. */
  @Nullable FakeShard follower;

  long firstIndex;
  long skippedIndex = -1;
  long skewMillis;
  long wallOffsetMillis;
  LocalLog.Extent purgeable = LocalLog.Extent.NONE;

  FakeShard(FakeArchive cluster, GroupId group) {
    this.cluster = cluster;
    this.group = group;
    commit(now -> new LogEntry.Genesis(now, new SipHash(1, 2)));
    commit(now -> new LogEntry.Raise(now, 4));
  }

  void append(int count) {
    for (int i = 0; i < count; i++) {
      commit(now -> new LogEntry.Raise(now, 4));
    }
  }

  long lastIndex() {
    return entries.size() - 1L;
  }

  @Override
  public long commit(LongFunction<LogEntry> factory) {
    LogEntry entry = factory.apply(nowMillis() + skewMillis);
    entries.add(entry);
    machine.apply(1, lastIndex(), EntryCodec.decode(encoded(entry)));
    if (follower != null) {
      follower.commit(now -> entry);
    }
    return lastIndex();
  }

  private static ByteBuffer encoded(LogEntry entry) {
    return ByteBuffer.wrap(EntryCodec.encode(entry));
  }

  @Override
  public GroupId group() {
    return group;
  }

  @Override
  public long leaderTerm() {
    return 1;
  }

  @Override
  public long nowMillis() {
    return cluster.millis + wallOffsetMillis;
  }

  @Override
  public long clockSkewMillis() {
    return skewMillis;
  }

  @Override
  public ArchiveState archiveState() {
    return machine.archiveState();
  }

  @Override
  public Applied applied() {
    return new Applied(lastIndex(), machine.featureLevel(), archiveState());
  }

  @Override
  public boolean isSkipped(long term, long index) {
    return index == skippedIndex;
  }

  @Override
  public boolean hasEntry(long index) {
    return index >= firstIndex && index <= lastIndex();
  }

  @Override
  public void read(long first, long last, LocalLog.Visitor visitor) {
    assertThat(hasEntry(first)).isTrue();
    long index = first;
    while (index <= last && visitor.visit(1, index, encoded(entries.get((int) index)))) {
      index++;
    }
  }

  @Override
  public LocalLog.Extent purgeableFrom(long index) {
    return index <= lastIndex() ? purgeable : LocalLog.Extent.NONE;
  }

  @Override
  public void purgeReleased() {}
}
