package io.flotilla.statemachine.datatypes;

import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Serializes a stream, block by block and then group by group, and deserializes it.
 *
 * <pre>
 *   blocks:varint, from the value's header
 *   element   lastId:2 varints  maxDeletedId:2 varints  entriesAdded:varint  groups:varint
 *             [duration:varint maxSize:varint added:varint duplicates:varint producers:varint]
 *   element   a block, in its in-memory format                                 once per block
 *   per group, ordered by name:
 *     element   name:block lastId:2 varints entriesRead:signed consumers:varint pending:varint
 *               [1:u8, if it has a claim order]
 *     element   name:block seen:signed active:signed           per consumer, ordered by name
 *     bytes     ms:u64 seq:u64 delivered:u64 deliveries:u64 rank of the consumer:u32   per pending
 *   per producer, ordered by name:
 *     element   name:block messages:varint
 *     element   iid:block id:2 varints                         per message, oldest first
 * </pre>
 *
 * <p>The bracketed parts and released entries, whose rank is −1, exist only from feature level 3,
 * and only in streams that use them.
 *
 * <p>A block's bytes are replicated state ({@link StreamValue}), so they are written verbatim. The
 * layout of pending entries is not: leaf boundaries and consumer numbers depend on history. Their
 * records are written individually, with consumer ranks instead of numbers. Each consumer's pending
 * list is rebuilt from them.
 */
final class StreamChunkEncoder implements ElementChunks {
  private static final int RECORD_BYTES = IdRecords.ID_BYTES + StreamGroup.PAYLOAD_BYTES;

  /** Run of chunks of one kind. Built without reading them, as there may be tens of thousands. */
  private sealed interface Section {
    int count();

    void emit(int chunk, ElementVisitor visitor);
  }

  /** Elements that were serialized when the stream was captured. */
  private record Serialized(List<byte[]> elements) implements Section {
    @Override
    public int count() {
      return elements.size();
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      byte[] element = elements.get(chunk);
      visitor.element(element, 0, element.length);
    }
  }

  /** The stream's blocks. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Blocks(Leaf[] leaves) implements Section {
    @Override
    public int count() {
      return leaves.length;
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      Leaf block = leaves[chunk];
      visitor.element(block.array, block.start, block.length());
    }
  }

  /** A group's pending entries, and the ranks of its consumers indexed by number. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Pending(Leaf[] leaves, int[] ranks) implements Section {
    @Override
    public int count() {
      return leaves.length;
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      byte[] records = records(leaves[chunk], ranks);
      visitor.stringChunk(records, 0, records.length);
    }
  }

  /** The messages of one producer, which are immutable. */
  private record Messages(List<StreamProducers.Message> messages) implements Section {
    @Override
    public int count() {
      return 1 + messages.size();
    }

    @Override
    public void emit(int chunk, ElementVisitor visitor) {
      ByteSink sink = new ByteSink(64);
      if (chunk == 0) {
        sink.block(messages.getFirst().producer()).varint(messages.size());
      } else {
        StreamProducers.Message message = messages.get(chunk - 1);
        id(message.id(), sink.block(message.iid()));
      }
      visitor.element(sink.array(), 0, sink.size());
    }
  }

  private final List<Section> sections = new ArrayList<>();
  private final List<LongSupplier> unsharedBytes = new ArrayList<>();
  private final int count;

  /** Section of the last emitted chunk; {@code sectionFrom} is that section's first chunk. */
  private int section;

  private int sectionFrom;

  /** Captures the stream's current state, using the function to obtain its leaves. */
  StreamChunkEncoder(StreamValue stream, Function<LeafSequence, Leaf[]> leavesOf) {
    ByteSink header = new ByteSink(64);
    id(stream.lastId(), header);
    id(stream.maxDeletedId(), header);
    header.varint(stream.entriesAdded()).varint(stream.groups().size());
    StreamProducers producers = stream.producers();
    if (producers != null) {
      header.varint(producers.durationSeconds()).varint(producers.maxSize());
      header.varint(producers.added()).varint(producers.duplicates());
      header.varint(producers.stored().producers());
    }
    sections.add(new Serialized(List.of(header.toByteArray())));
    sections.add(new Blocks(leavesOf.apply(stream.blocks)));
    unsharedBytes.add(stream.blocks.trackUnsharedBytes());
    for (StreamGroup group : stream.groups()) {
      unsharedBytes.add(group.records().leaves().trackUnsharedBytes());
      sections.add(new Serialized(metadata(group)));
      sections.add(new Pending(leavesOf.apply(group.records().leaves()), group.ranks()));
    }
    if (producers != null) {
      producers.forEachProducer(messages -> sections.add(new Messages(messages)));
    }
    int chunks = 0;
    for (Section each : sections) {
      chunks += each.count();
    }
    count = chunks;
  }

  private static List<byte[]> metadata(StreamGroup group) {
    List<byte[]> elements = new ArrayList<>();
    ByteSink header = new ByteSink(64);
    header.block(group.name());
    id(group.lastId(), header);
    header
        .signed(group.entriesRead())
        .varint(group.consumers().size())
        .varint(group.pendingCount());
    if (group.hasClaimOrder()) {
      header.u8(1);
    }
    elements.add(header.toByteArray());
    for (StreamConsumer consumer : group.consumers()) {
      ByteSink metadata = new ByteSink(32 + consumer.name.length);
      metadata.block(consumer.name).signed(consumer.seenMillis).signed(consumer.activeMillis);
      elements.add(metadata.toByteArray());
    }
    return elements;
  }

  private static void id(StreamId id, ByteSink sink) {
    sink.varint(id.ms()).varint(id.seq());
  }

  private static byte[] records(Leaf leaf, int[] ranks) {
    ByteSource source =
        new ByteSource(java.nio.ByteBuffer.wrap(leaf.array, leaf.start, leaf.length()));
    ByteSink sink = new ByteSink(leaf.length());
    for (int at = leaf.start; at < leaf.end; at += RECORD_BYTES) {
      for (int i = 0; i < RECORD_BYTES / Long.BYTES; i++) {
        sink.u64(Long.reverseBytes(source.u64())); // little-endian in memory
      }
      source.u32();
      int number = StreamGroup.consumerNumber(leaf.array, at + IdRecords.ID_BYTES);
      sink.u32(number == StreamGroup.RELEASED ? number : ranks[number]);
    }
    return sink.toByteArray();
  }

  @Override
  public int count() {
    return count;
  }

  @Override
  public void emit(int chunk, ElementVisitor visitor) {
    if (chunk < sectionFrom) {
      section = 0;
      sectionFrom = 0;
    }
    while (chunk - sectionFrom >= sections.get(section).count()) {
      sectionFrom += sections.get(section++).count();
    }
    sections.get(section).emit(chunk - sectionFrom, visitor);
  }

  @Override
  public long unsharedBytes() {
    return unsharedBytes.stream().mapToLong(LongSupplier::getAsLong).sum();
  }

  @Override
  public void close() {
    // the capture already revoked the stream's ownership of these leaves; nothing to release
  }

  static void write(StreamValue stream, ByteSink sink) {
    sink.varint(stream.blockCount());
    stream.emit(
        new ElementVisitor() {
          @Override
          public void element(byte[] array, int from, int length) {
            sink.block(array, from, length);
          }

          @Override
          public void score(double score) {
            throw new AssertionError("a stream has no scores");
          }

          @Override
          public void stringChunk(byte[] array, int from, int length) {
            sink.raw(array, from, length);
          }
        });
  }

  // ---------------------------------------------------------------- reading

  static StreamValue read(ByteSource source) {
    StreamValue stream = StreamValue.empty();
    int blocks = source.count(1);
    ByteSource header = new ByteSource(source.block());
    StreamId lastId = readId(header);
    StreamId maxDeletedId = readId(header);
    long entriesAdded = header.varint();
    int groups = (int) header.varint();
    StreamProducers producers = null;
    long producerCount = 0;
    if (header.remaining() > 0) {
      producers = new StreamProducers(header.varint(), header.varint());
      producers.setCounters(header.varint(), header.varint());
      producerCount = header.varint();
    }
    header.end();
    StreamId newest = null;
    for (int i = 0; i < blocks; i++) {
      Leaf block = StreamBlock.read(source.block());
      if (block == null || (newest != null && !StreamBlock.id(block).isAfter(newest))) {
        throw new CorruptException("stream block is malformed or out of order");
      }
      newest = StreamValue.lastEntryId(block);
      stream.restore(block);
    }
    stream.setMetadata(lastId, entriesAdded, maxDeletedId);
    for (int i = 0; i < groups; i++) {
      readGroup(source, stream);
    }
    if (producers != null) {
      readProducers(source, producers, producerCount);
      stream.setProducers(producers);
    }
    return stream;
  }

  private static void readProducers(ByteSource source, StreamProducers producers, long count) {
    long added = producers.added();
    for (long i = 0; i < count; i++) {
      ByteSource header = new ByteSource(source.block());
      byte[] name = header.block();
      List<StreamProducers.Message> messages = new ArrayList<>();
      for (long remaining = header.varint(); remaining > 0; remaining--) {
        ByteSource message = new ByteSource(source.block());
        messages.add(new StreamProducers.Message(name, message.block(), readId(message), 0));
        message.end();
      }
      producers.addOfOneProducer(messages, StreamProducers.Order.AS_RECORDED);
      header.end();
    }
    producers.setCounters(added, producers.duplicates());
  }

  private static StreamId readId(ByteSource source) {
    return new StreamId(source.varint(), source.varint());
  }

  private static void readGroup(ByteSource source, StreamValue stream) {
    ByteSource header = new ByteSource(source.block());
    byte[] name = header.block();
    StreamGroup group = stream.addGroup(name, readId(header), header.signed());
    int count = (int) header.varint();
    final long pending = header.varint();
    if (header.remaining() > 0 && header.u8() == 1) {
      group.keep(group.claimOrder());
    }
    header.end();
    List<StreamConsumer> consumers = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      ByteSource metadata = new ByteSource(source.block());
      StreamConsumer consumer = group.addConsumer(metadata.block(), metadata.signed());
      consumer.markActive(metadata.signed());
      metadata.end();
      consumers.add(consumer);
    }
    for (long i = 0; i < pending; i++) {
      StreamId id = new StreamId(source.u64(), source.u64());
      long delivered = source.u64();
      long deliveries = source.u64();
      int rank = source.u32();
      boolean isReleased = rank == StreamGroup.RELEASED && group.hasClaimOrder();
      if (!isReleased && (rank < 0 || rank >= count)) {
        throw new CorruptException("pending entry refers to consumer " + rank + " of " + count);
      }
      group.put(id, delivered, deliveries, isReleased ? rank : consumers.get(rank).number);
    }
  }
}
