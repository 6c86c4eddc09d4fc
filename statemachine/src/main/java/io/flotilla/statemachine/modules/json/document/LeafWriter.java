package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.ByteSink;
import java.util.List;

/** Distributes members, in order, over the leaves of a {@link MemberTree}. */
final class LeafWriter {
  /** The most that a run of several members holds. An update copies and scans one run. */
  static final int RUN_BYTES = 1024;

  private final List<MemberTree> leaves;
  private final ByteSink run = new ByteSink(128);
  private int count;
  private long textLength;

  /** Creates a writer that appends to this list. */
  LeafWriter(List<MemberTree> leaves) {
    this.leaves = leaves;
  }

  void add(Member member) {
    PackedNode name = member.name();
    long size = member.size();
    if (size > Packing.MAX_PACKED_BYTES) {
      flush();
      leaves.add(
          new MemberTree.Single(
              new Member(name == null ? null : name.detached(), member.value().detached())));
      return;
    }
    begin(size, member.textLength());
    if (name != null) {
      run.raw(name.bytes, name.offset, (int) name.size());
    }
    PackedNode value = (PackedNode) member.value();
    run.raw(value.bytes, value.offset, (int) value.size());
  }

  /** Adds one packed member of at most {@link Packing#MAX_PACKED_BYTES}. */
  void addPacked(byte[] bytes, int from, int to, int memberTextLength) {
    begin(to - from, memberTextLength);
    run.raw(bytes, from, to - from);
  }

  /** Ends the current run, and returns the list of leaves. */
  List<MemberTree> flush() {
    if (count > 0) {
      leaves.add(new MemberTree.Run(run.toByteArray(), 0, run.size(), count, textLength));
      run.clear();
      count = 0;
      textLength = 0;
    }
    return leaves;
  }

  private void begin(long size, long memberTextLength) {
    if (run.size() + size > RUN_BYTES) {
      flush();
    }
    count++;
    textLength += memberTextLength;
  }
}
