package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HeapTally;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/** A scalar or a small container: a view of its {@linkplain Packing packed} bytes. */
public final class PackedNode implements JsonNode {
  private static final int OBJECT_BYTES = 16;

  /** {@code null}. */
  public static final PackedNode NULL = scalar(JsonKind.NULL, "");

  /** {@code false}. */
  public static final PackedNode FALSE = scalar(JsonKind.FALSE, "");

  /** {@code true}. */
  public static final PackedNode TRUE = scalar(JsonKind.TRUE, "");

  /** {@code 0}. */
  public static final PackedNode ZERO = scalar(JsonKind.INTEGER, "0");

  /** {@code []}. */
  public static final PackedNode EMPTY_ARRAY = container(JsonKind.ARRAY, MemberTree.EMPTY);

  /** An object without members. */
  public static final PackedNode EMPTY_OBJECT = container(JsonKind.OBJECT, MemberTree.EMPTY);

  final byte[] bytes;
  final int offset;

  PackedNode(byte[] bytes, int offset) {
    this.bytes = bytes;
    this.offset = offset;
  }

  static PackedNode scalar(JsonKind kind, String payload) {
    return scalar(kind, Ascii.bytes(payload), 0, payload.length());
  }

  static PackedNode scalar(JsonKind kind, byte[] payload, int from, int length) {
    byte[] out = new byte[(int) Packing.size(length)];
    System.arraycopy(payload, from, out, Packing.putHeader(out, 0, kind, length), length);
    return new PackedNode(out, 0);
  }

  /** Packs members whose total size is small enough. */
  static PackedNode container(JsonKind kind, MemberTree members) {
    long text = Packing.containerTextLength(members.textLength());
    byte[] out = new byte[(int) Packing.containerSize(members.count(), text, members.size())];
    int at = Packing.putContainerHeader(out, 0, kind, members.count(), text, members.size());
    ByteBuffer rest = ByteBuffer.wrap(out).position(at);
    PackedStream.emit(members, 0, members.size(), rest::put);
    return new PackedNode(out, 0);
  }

  @Override
  public JsonKind kind() {
    return Packing.kind(bytes[offset]);
  }

  @Override
  public int count() {
    return kind().isContainer() ? Packing.varint(bytes, payloadStart()) : 0;
  }

  @Override
  public long size() {
    return (long) end() - offset;
  }

  @Override
  public long textLength() {
    return Packing.textLength(bytes, offset);
  }

  @Override
  public long footprint() {
    return size();
  }

  @Override
  public void tallyHeap(HeapTally tally) {
    tally.add(OBJECT_BYTES);
    tally.addArray(bytes.length);
  }

  @Override
  public MemberCursor members(int from) {
    return new MemberCursor(asRun(), kind() == JsonKind.OBJECT, from);
  }

  @Override
  public int find(PackedNode name) {
    int nameEnd = name.end();
    int end = end();
    int position = 0;
    for (int at = Packing.membersStart(bytes, offset); at < end; position++) {
      int value = Packing.end(bytes, at);
      if (Arrays.equals(bytes, at, value, name.bytes, name.offset, nameEnd)) {
        return position;
      }
      at = Packing.end(bytes, value);
    }
    return -1;
  }

  @Override
  public int seekSteps() {
    return 2 + count() / 2;
  }

  @Override
  public PackedNode detached() {
    return size() == bytes.length
        ? this
        : new PackedNode(Arrays.copyOfRange(bytes, offset, end()), 0);
  }

  /** Compares the payloads as unsigned bytes. */
  int compareTo(PackedNode other) {
    return Arrays.compareUnsigned(
        bytes, payloadStart(), end(), other.bytes, other.payloadStart(), other.end());
  }

  /** The text of a number. */
  String payload() {
    return new String(bytes, payloadStart(), payloadLength(), StandardCharsets.ISO_8859_1);
  }

  int payloadStart() {
    return Packing.payloadStart(bytes, offset);
  }

  int payloadLength() {
    return Packing.payloadLength(bytes, offset);
  }

  int end() {
    return Packing.end(bytes, offset);
  }

  /** A view of a container's members. */
  MemberTree.Run asRun() {
    int count = count();
    return new MemberTree.Run(
        bytes,
        Packing.membersStart(bytes, offset),
        end(),
        count,
        count == 0 ? 0 : textLength() - 1);
  }
}
