package io.flotilla.node.rdbimport;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Doubles;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.ModuleValue;
import io.flotilla.statemachine.datatypes.PendingEntry;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.SortedSetValue;
import io.flotilla.statemachine.datatypes.StreamBlockSequence;
import io.flotilla.statemachine.datatypes.StreamConsumer;
import io.flotilla.statemachine.datatypes.StreamEntry;
import io.flotilla.statemachine.datatypes.StreamGroup;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamProducers;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.rdb.ConsumerTimes;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.UnindexedCollection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Splits a large value into commands, each small enough for one log entry and one pass of the shard
 * loop.
 *
 * <p>Commands are limited in size (decision 0009) but values are not, and a RESTORE of several
 * megabytes would block the shard while it is decoded. The value is therefore built with ordinary
 * client commands: SETRANGE, RPUSH, SADD, ZADD, HSET with HPEXPIREAT, and XADD with XGROUP and
 * XCLAIM. From feature level 3, RESTORE with APPEND takes a stream's blocks instead of an XADD for
 * each entry. A module value is sent as a string that holds its DUMP payload, which RESTORE with
 * STAGED then decodes.
 *
 * <p>All of them except RESTORE and those for lists and streams are idempotent, which {@link
 * Sink#chunk} reports: such a chunk is simply resent if its outcome is unknown.
 */
final class LargeValueSplitter {
  /** Approximate chunk size: one or two milliseconds of shard time. */
  static final int CHUNK_BYTES = 128 * 1024;

  /** Approximate size of a payload of stream entries: a few milliseconds of shard time. */
  private static final int PAYLOAD_BYTES = 256 * 1024;

  /** Approximate overhead of a command or argument, in addition to its bytes. */
  private static final int OVERHEAD_BYTES = 16;

  /** Receives the chunks in order. */
  interface Sink {
    /**
     * Receives commands to apply atomically at one log position.
     *
     * @param idempotent whether they are safe to apply twice in a row
     */
    void chunk(List<byte[][]> commands, boolean idempotent);
  }

  private final byte[] key;
  private final Sink sink;
  private final boolean idempotent;
  private final List<byte[][]> commands = new ArrayList<>();
  private final boolean packsEntries;
  private long bytes;

  private LargeValueSplitter(byte[] key, Sink sink, boolean idempotent, boolean packsEntries) {
    this.packsEntries = packsEntries;
    this.key = key;
    this.sink = sink;
    this.idempotent = idempotent;
  }

  /**
   * Writes a value to a key that does not exist.
   *
   * @param packsEntries whether the shard accepts RESTORE with APPEND
   * @return the number of pending entries skipped because the stream no longer contains them; no
   *     command can make those pending again
   */
  static long write(
      LargeValue value, byte[] key, int featureLevel, boolean packsEntries, Sink sink) {
    return switch (value) {
      case LargeValue.Built built ->
          writeValue(built.value(), key, featureLevel, packsEntries, sink);
      case LargeValue.Listed listed -> {
        new LargeValueSplitter(key, sink, true, packsEntries).members(listed.collection());
        yield 0;
      }
    };
  }

  /** Like {@link #write}, for what remains after a value's packed parts. */
  static long writeMetadata(LargeValue value, byte[] key, int featureLevel, Sink sink) {
    if (!(value instanceof LargeValue.Built(Value built))) {
      return 0;
    }
    LargeValueSplitter splitter =
        new LargeValueSplitter(key, sink, built instanceof HashValue, false);
    if (built instanceof HashValue hash) {
      splitter.fieldTtls(hash);
    }
    long skipped =
        built instanceof StreamValue stream ? splitter.streamMetadata(stream, featureLevel) : 0;
    splitter.flush();
    return skipped;
  }

  private static long writeValue(
      Value value, byte[] key, int featureLevel, boolean packsEntries, Sink sink) {
    boolean idempotent =
        switch (value) {
          case StringValue string -> true;
          case SetValue set -> true;
          case SortedSetValue set -> true;
          case HashValue hash -> true;
          case ListValue list -> false;
          case StreamValue stream -> false;
          case ModuleValue module -> true;
        };
    LargeValueSplitter splitter = new LargeValueSplitter(key, sink, idempotent, packsEntries);
    long skipped = 0;
    switch (value) {
      case StringValue string -> splitter.string(string, featureLevel);
      case ListValue list -> {
        VariadicCommand variadic = splitter.new VariadicCommand("RPUSH");
        list.forEach(variadic::add);
        variadic.end();
      }
      case SetValue set -> {
        VariadicCommand variadic = splitter.new VariadicCommand("SADD");
        set.forEach(variadic::add);
        variadic.end();
      }
      case SortedSetValue set -> {
        VariadicCommand variadic = splitter.new VariadicCommand("ZADD", "NX");
        set.forEach((member, score) -> variadic.add(Ascii.bytes(Doubles.format(score)), member));
        variadic.end();
      }
      case HashValue hash -> splitter.hash(hash);
      case StreamValue stream -> skipped = splitter.stream(stream, featureLevel);
      case ModuleValue module -> splitter.module(module, featureLevel);
    }
    splitter.flush();
    return skipped;
  }

  /**
   * Returns the minimum command size in bytes that the value needs: roughly its longest element.
   */
  static long longest(Value value, int featureLevel) {
    long[] longest = {0};
    switch (value) {
      case StringValue string ->
          longest[0] =
              string.length() > FeatureLevel.maxStringLength(featureLevel)
                  ? string.length()
                  : Math.min(string.length(), CHUNK_BYTES);
      case ModuleValue module -> longest[0] = CHUNK_BYTES;
      case StreamValue stream ->
          stream.range(
              StreamId.MIN,
              StreamId.MAX,
              (id, fieldsAndValues) -> {
                long entry = 0;
                for (byte[] each : fieldsAndValues) {
                  entry += each.length;
                }
                longest[0] = Math.max(longest[0], entry);
                return true;
              });
      case HashValue hash ->
          hash.forEach((field, content) ->
              longest[0] = Math.max(longest[0], (long) field.length + content.length));
      case ListValue list ->
          list.forEach(element -> longest[0] = Math.max(longest[0], element.length));
      case SetValue set -> set.forEach(member -> longest[0] = Math.max(longest[0], member.length));
      case SortedSetValue set ->
          set.forEach((member, score) -> longest[0] = Math.max(longest[0], member.length));
    }
    return longest[0];
  }

  private void add(byte[]... command) {
    long size = 0;
    for (byte[] argument : command) {
      size += argument.length + OVERHEAD_BYTES;
    }
    if (bytes > 0 && bytes + size > CHUNK_BYTES) {
      flush();
    }
    commands.add(command);
    bytes += size;
  }

  private void flush() {
    if (!commands.isEmpty()) {
      sink.chunk(List.copyOf(commands), idempotent);
      commands.clear();
      bytes = 0;
    }
  }

  /** Builds a command with as many arguments as fit in a chunk. */
  private final class VariadicCommand {
    private final List<byte[]> head = new ArrayList<>();
    private final List<byte[]> arguments = new ArrayList<>();
    private long size;

    VariadicCommand(String name, String... options) {
      head.add(Ascii.bytes(name));
      head.add(key);
      for (String option : options) {
        head.add(Ascii.bytes(option));
      }
    }

    void add(byte[]... more) {
      long addedBytes = 0;
      for (byte[] each : more) {
        addedBytes += each.length + OVERHEAD_BYTES;
      }
      if (size > 0 && size + addedBytes > CHUNK_BYTES) {
        end();
      }
      Collections.addAll(arguments, more);
      size += addedBytes;
    }

    void end() {
      if (!arguments.isEmpty()) {
        arguments.addAll(0, head);
        LargeValueSplitter.this.add(arguments.toArray(byte[][]::new));
        arguments.clear();
        size = 0;
      }
    }
  }

  private void members(UnindexedCollection collection) {
    VariadicCommand variadic;
    if (collection.type().equals(DataType.SET)) {
      variadic = new VariadicCommand("SADD");
      collection.forEach((member, content, score) -> variadic.add(member));
    } else if (collection.type().equals(DataType.HASH)) {
      variadic = new VariadicCommand("HSET");
      collection.forEach((member, content, score) -> variadic.add(member, content));
    } else {
      variadic = new VariadicCommand("ZADD", "NX");
      collection.forEach(
          (member, content, score) -> variadic.add(Ascii.bytes(Doubles.format(score)), member));
    }
    variadic.end();
    flush();
  }

  private void string(StringValue string, int featureLevel) {
    if (string.length() > FeatureLevel.maxStringLength(featureLevel)) {
      // SETRANGE cannot grow a string this far.
      add(ImportBatch.arg("SET"), key, string.bytes());
      return;
    }
    // Starting at the end allocates the string only once.
    for (int end = string.length(); end > 0; end -= CHUNK_BYTES) {
      int offset = Math.max(0, end - CHUNK_BYTES);
      add(ImportBatch.arg("SETRANGE"), key, ImportBatch.arg(offset), string.range(offset, end));
    }
  }

  private void module(ModuleValue value, int featureLevel) {
    string(StringValue.of(DumpPayload.of(value)), featureLevel);
    flush();
    byte[][] restore = {
      ImportBatch.arg("RESTORE"), key, ImportBatch.arg(0), new byte[0], ImportBatch.arg("STAGED")
    };
    sink.chunk(List.<byte[][]>of(restore), /* idempotent= */ false);
  }

  private void hash(HashValue hash) {
    VariadicCommand variadic = new VariadicCommand("HSET");
    hash.forEach(variadic::add);
    variadic.end();
    fieldTtls(hash);
  }

  private void fieldTtls(HashValue hash) {
    if (hash.expiringFields() > 0) {
      hash.forEach((field, content) -> {
        long expiresAtMillis = hash.expiresAtMillis(field);
        if (expiresAtMillis >= 0) {
          byte[] one = ImportBatch.arg(1);
          add(
              ImportBatch.arg("HPEXPIREAT"),
              key,
              ImportBatch.arg(expiresAtMillis),
              ImportBatch.arg("FIELDS"),
              one,
              field);
        }
      });
    }
  }

  private long stream(StreamValue stream, int featureLevel) {
    if (stream.size() == 0) { // XSETID needs the key, and overwrites what this XADD leaves behind
      VariadicCommand create = new VariadicCommand("XADD", "MAXLEN", "0", "0-1");
      create.add(ImportBatch.arg("f"), ImportBatch.arg("v"));
      create.end();
    } else if (packsEntries) {
      StreamBlockSequence.write(stream, PAYLOAD_BYTES, this::append, this::xadd);
    } else {
      stream.visit(
          StreamId.MIN,
          StreamId.MAX,
          false,
          entry -> {
            xadd(entry);
            return true;
          });
    }
    return streamMetadata(stream, featureLevel);
  }

  private long streamMetadata(StreamValue stream, int featureLevel) {
    add(
        ImportBatch.arg("XSETID"),
        key,
        ImportBatch.arg(stream.lastId().toString()),
        ImportBatch.arg("ENTRIESADDED"),
        ImportBatch.arg(stream.entriesAdded()),
        ImportBatch.arg("MAXDELETEDID"),
        ImportBatch.arg(stream.maxDeletedId().toString()));
    long skipped = 0;
    for (StreamGroup group : stream.groups()) {
      skipped += group(stream, group);
    }
    byte[] restore = ImportBatch.arg("RESTORE");
    if (featureLevel >= FeatureLevel.CONSUMER_TIMES) {
      ConsumerTimes.write(
          stream,
          payload -> add(restore, key, ImportBatch.arg(0), payload, ImportBatch.arg("CONSUMERS")));
    }
    StreamProducers producers = stream.producers();
    if (producers != null) {
      ProducerPayloads.write(
          producers,
          payload -> add(restore, key, ImportBatch.arg(0), payload, ImportBatch.arg("IDMP")));
    }
    return skipped;
  }

  private void append(byte[] blocks) {
    add(ImportBatch.arg("RESTORE"), key, ImportBatch.arg(0), blocks, ImportBatch.arg("APPEND"));
  }

  private void xadd(StreamEntry entry) {
    byte[][] fieldsAndValues = entry.fieldsAndValues();
    byte[][] command = new byte[fieldsAndValues.length + 3][];
    command[0] = ImportBatch.arg("XADD");
    command[1] = key;
    command[2] = ImportBatch.arg(entry.id().toString());
    System.arraycopy(fieldsAndValues, 0, command, 3, fieldsAndValues.length);
    add(command);
  }

  private long group(StreamValue stream, StreamGroup group) {
    byte[] xgroup = ImportBatch.arg("XGROUP");
    add(
        xgroup,
        ImportBatch.arg("CREATE"),
        key,
        group.name(),
        ImportBatch.arg(group.lastId().toString()),
        ImportBatch.arg("ENTRIESREAD"),
        ImportBatch.arg(group.entriesRead()));
    for (StreamConsumer consumer : group.consumers()) {
      add(xgroup, ImportBatch.arg("CREATECONSUMER"), key, group.name(), consumer.name());
    }
    long skipped = 0;
    PendingEntry entry = group.pendingFrom(StreamId.MIN);
    while (entry != null) {
      if (!stream.contains(entry.id())) {
        skipped++;
      } else if (!entry.isReleased()) {
        add(
            ImportBatch.arg("XCLAIM"),
            key,
            group.name(),
            entry.consumerName(),
            ImportBatch.arg(0),
            ImportBatch.arg(entry.id().toString()),
            ImportBatch.arg("TIME"),
            ImportBatch.arg(entry.deliveredMillis()),
            ImportBatch.arg("RETRYCOUNT"),
            ImportBatch.arg(entry.deliveries()),
            ImportBatch.arg("FORCE"),
            ImportBatch.arg("JUSTID"));
      }
      StreamId next = entry.id().next();
      entry = next == null ? null : group.pendingFrom(next);
    }
    for (PendingEntry released : group.released()) {
      add(
          ImportBatch.arg("XNACK"),
          key,
          group.name(),
          ImportBatch.arg("FAIL"),
          ImportBatch.arg("IDS"),
          ImportBatch.arg(1),
          ImportBatch.arg(released.id().toString()),
          ImportBatch.arg("RETRYCOUNT"),
          ImportBatch.arg(Math.max(0, released.deliveries())),
          ImportBatch.arg("FORCE"));
    }
    return skipped;
  }
}
