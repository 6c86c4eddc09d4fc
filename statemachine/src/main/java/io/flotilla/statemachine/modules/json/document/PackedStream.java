package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;

/**
 * The snapshot encoding of a value: the bytes that it would have if it were {@linkplain Packing
 * packed} in one array. They depend on the content alone, and any range of them can be produced
 * without the rest.
 */
public final class PackedStream {
  /** Receives bytes, which it must not modify. */
  @FunctionalInterface
  public interface Output {
    /** Accepts part of an array. */
    void write(byte[] bytes, int from, int length);
  }

  private PackedStream() {}

  /** Writes the part of a value's encoding that lies between two offsets, which may exceed it. */
  public static void emit(JsonNode node, long from, long to, Output out) {
    switch (node) {
      case PackedNode packed -> emit(packed.bytes, packed.offset, packed.size(), from, to, out);
      case LargeNode large -> {
        MemberTree members = large.members;
        byte[] header = new byte[(int) (large.size() - members.size())];
        Packing.putContainerHeader(
            header, 0, large.kind(), large.count(), large.textLength(), members.size());
        emit(header, 0, header.length, from, to, out);
        emit(members, from - header.length, to - header.length, out);
      }
    }
  }

  static void emit(MemberTree tree, long from, long to, Output out) {
    if (to <= 0 || from >= tree.size()) {
      return;
    }
    switch (tree) {
      case MemberTree.Run run -> emit(run.bytes(), run.from(), run.size(), from, to, out);
      case MemberTree.Single single -> {
        PackedNode name = single.member().name();
        long nameSize = name == null ? 0 : name.size();
        if (name != null) {
          emit(name, from, to, out);
        }
        emit(single.member().value(), from - nameSize, to - nameSize, out);
      }
      case MemberTree.Branch branch -> {
        long start = 0;
        for (MemberTree child : branch.children()) {
          emit(child, from - start, to - start, out);
          start += child.size();
        }
      }
    }
  }

  private static void emit(byte[] bytes, int offset, long size, long from, long to, Output out) {
    long start = Math.max(from, 0);
    long end = Math.min(to, size);
    if (start < end) {
      out.write(bytes, offset + (int) start, (int) (end - start));
    }
  }

  /**
   * Reads a value. The text of scalars is trusted, because checksums protect snapshots.
   *
   * @throws CorruptException if the structure is invalid
   */
  public static JsonNode decode(ByteSource source) {
    int tag = source.u8();
    int length = length(tag, source);
    JsonBuilder builder = new JsonBuilder(length, JsonBudget.UNLIMITED);
    try {
      decode(tag, length, source, builder);
    } catch (InvalidJsonException e) {
      throw new CorruptException("JSON document exceeds a limit: " + e.getMessage());
    }
    JsonNode node = builder.build();
    if (node.size() != Packing.size(length)) {
      throw new CorruptException("JSON document does not have its declared length " + length);
    }
    return node;
  }

  private static void decode(int tag, int length, ByteSource source, JsonBuilder builder) {
    JsonKind kind = Packing.kind(tag);
    if (!kind.isContainer()) {
      builder.scalar(kind, source.raw(length), 0, length);
      return;
    }
    int count = source.count(1);
    source.varint(); // the builder computes the text length
    builder.begin(kind);
    for (int i = 0; i < count; i++) {
      if (kind == JsonKind.OBJECT) {
        int nameTag = source.u8();
        byte[] name = source.raw(length(nameTag, source));
        builder.name(name, 0, name.length);
      }
      int valueTag = source.u8();
      decode(valueTag, length(valueTag, source), source, builder);
    }
    builder.end();
  }

  private static int length(int tag, ByteSource source) {
    if (!Packing.isTag(tag)) {
      throw new CorruptException("JSON value has unknown tag " + tag);
    }
    int length = tag & Packing.LONG_FORM;
    return length < Packing.LONG_FORM ? length : source.count(1);
  }
}
