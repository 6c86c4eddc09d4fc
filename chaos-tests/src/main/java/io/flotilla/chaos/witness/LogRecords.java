package io.flotilla.chaos.witness;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.WireFormat;
import io.flotilla.proto.log.ControlEntry;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.log.OpenSender;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Parses the records of a log segment from its bytes, without using any product code.
 *
 * <pre>
 *   file    := "RaftLog1" record* zeros
 *   record  := length:varint body crc:u32        body: Ratis' LogEntryProto, term = 1, index = 2, ours in 3.1
 *   ours    := 0x01 batch | 0x02 ControlEntry | 0x03 budget:varint[4] batch
 *            | 0x04 subscribers:block budget:varint[4] batch
 *            | 0x05 micros:varint ours | 0x06 replies:block ours | 0x07 sequence:varint dependencies:varint ours
 *   batch   := node[20] incarnation:u64 number:varint stamp:varint count:varint item*
 *   item    := argc&lt;&lt;1:varint argument*
 *            | commands&lt;&lt;1|1:varint watched:varint (block version:zigzag)* (argc argument*)*
 *            | 0x00 0x00 forwarded item database:u8*       one database per watched key
 *   forwarded := flags:u8 database:u8 sender:varint number:varint number-floor:zigzag released:varint
 *                [max-reply:varint] [number-predecessor:zigzag]
 * </pre>
 *
 * <p>Budgets are skipped: the workloads are too cheap for an entry to defer a command.
 */
public final class LogRecords {
  private static final int HEADER_BYTES = 8;
  private static final int CRC_BYTES = 4;
  private static final int BATCH = 1;
  private static final int CONTROL = 2;
  private static final int BATCH_WITH_BUDGET = 3;
  private static final int BATCH_WITH_SUBSCRIBERS = 4;
  private static final int MICROS = 5;
  private static final int RECORDED_REPLIES = 6;
  private static final int ORDER = 7;
  private static final int BUDGET_FIELDS = 4;
  private static final int NODE_AND_INCARNATION_BYTES = 20 + 8;

  private static final int CONTINUES_RUN = 1;
  private static final int MAX_REPLY = 4;
  private static final int PREDECESSOR = 8;
  private static final int TERM = 1;
  private static final int INDEX = 2;
  private static final int STATE_MACHINE_ENTRY = 3;
  private static final int LOG_DATA = 1;

  private LogRecords() {}

  /**
   * A log entry.
   *
   * @param timestampMillis the leader's timestamp; 0 if the entry has none
   * @param items the client requests, in order
   * @param move a slot migration step; usually empty
   * @param opened the sender that the entry registers; usually empty
   * @param featureLevel the level that the entry activates; usually 0
   * @param assignsSlots whether it gives the group slots without a migration
   */
  public record Entry(
      long term,
      long index,
      long timestampMillis,
      List<Item> items,
      MoveStep move,
      OpenSender opened,
      int featureLevel,
      boolean assignsSlots,
      Order order) {
    Entry(long term, long index, long timestampMillis, List<Item> items, MoveStep move) {
      this(
          term,
          index,
          timestampMillis,
          items,
          move,
          OpenSender.getDefaultInstance(),
          0,
          false,
          Order.NONE);
    }

    Entry(long term, long index, long timestampMillis, List<Item> items) {
      this(term, index, timestampMillis, items, MoveStep.getDefaultInstance());
    }
  }

  /**
   * A batch's position among those that its leader overlaps.
   *
   * @param dependencies how many batches directly before it must have run in the same term
   */
  public record Order(long sequence, long dependencies) {
    static final Order NONE = new Order(0, 0);
  }

  /**
   * A client request: a command or a transaction.
   *
   * @param watched the watched keys and their expected versions
   * @param forwarded null unless a plain client sent it
   * @param versionOffset added to the log index to give the version of the keys that it changes
   */
  public record Item(
      List<List<String>> commands,
      boolean isTransaction,
      Map<String, Long> watched,
      @Nullable Forwarded forwarded,
      long versionOffset) {
    Item(
        List<List<String>> commands,
        boolean isTransaction,
        Map<String, Long> watched,
        @Nullable Forwarded forwarded) {
      this(commands, isTransaction, watched, forwarded, 0);
    }

    Item(List<List<String>> commands, boolean isTransaction, Map<String, Long> watched) {
      this(commands, isTransaction, watched, null);
    }

    Item withVersionOffset(long offset) {
      return new Item(commands, isTransaction, watched, forwarded, offset);
    }

    /** Returns the key that determines its slot. */
    String firstKey() {
      return CasScript.keyOf(commands.getFirst());
    }

    int database() {
      return forwarded == null ? 0 : forwarded.database();
    }

    /** Returns an item for a single command. */
    static Item of(List<String> command) {
      return new Item(List.of(command), false, Map.of());
    }
  }

  /**
   * The header of a forwarded item, which may be in the log several times.
   *
   * @param sender the index of the entry that registered the client's node
   * @param number identifies the item among those of the sender
   * @param floor the lowest number that the sender still allows to run
   * @param previous the number of the item that must have run before it, or 0
   */
  public record Forwarded(long sender, long number, long floor, long previous, int database) {}

  /**
   * A complete record and its byte range in the file.
   *
   * @param from the offset of its first byte
   * @param to the offset after its last byte
   */
  public record Location(Entry entry, int from, int to) {}

  private record Data(
      long timestampMillis,
      List<Item> items,
      MoveStep move,
      OpenSender opened,
      int featureLevel,
      boolean assignsSlots) {
    Data(long timestampMillis, List<Item> items) {
      this(
          timestampMillis,
          items,
          MoveStep.getDefaultInstance(),
          OpenSender.getDefaultInstance(),
          0,
          false);
    }
  }

  /** Returns the entries of all complete records, ignoring anything after the last one. */
  static List<Entry> read(byte[] file) throws IOException {
    return locations(file).stream().map(Location::entry).toList();
  }

  /** Like {@link #read}, but with each record's byte range. */
  public static List<Location> locations(byte[] file) throws IOException {
    List<Location> locations = new ArrayList<>();
    int offset = HEADER_BYTES;
    while (offset < file.length && file[offset] != 0) {
      CodedInputStream length = CodedInputStream.newInstance(file, offset, file.length - offset);
      int bytes = length.readRawVarint32();
      int body = offset + length.getTotalBytesRead();
      if (bytes < 0 || (long) body + bytes + CRC_BYTES > file.length) {
        break; // torn
      }
      CRC32C crc = new CRC32C();
      crc.update(file, offset, body + bytes - offset);
      if ((int) crc.getValue() != ByteBuffer.wrap(file).getInt(body + bytes)) {
        break; // torn write in a file preallocated with zeros
      }
      int end = body + bytes + CRC_BYTES;
      locations.add(
          new Location(entry(CodedInputStream.newInstance(file, body, bytes)), offset, end));
      offset = end;
    }
    return locations;
  }

  private static Entry entry(CodedInputStream in) throws IOException {
    long term = 0;
    long index = 0;
    Data data = new Data(0, List.of());
    Order order = Order.NONE;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      switch (WireFormat.getTagFieldNumber(tag)) {
        case TERM -> term = in.readUInt64();
        case INDEX -> index = in.readUInt64();
        case STATE_MACHINE_ENTRY -> {
          byte[] bytes = logData(in.readByteArray());
          if (bytes != null && bytes.length > 0) {
            ByteBuffer ours = ByteBuffer.wrap(bytes);
            order = bytes[0] == ORDER ? new Order(varint(ours.position(1)), varint(ours)) : order;
            data = data(ours);
          }
        }
        default -> in.skipField(tag);
      }
    }
    return new Entry(
        term,
        index,
        data.timestampMillis,
        data.items,
        data.move,
        data.opened,
        data.featureLevel,
        data.assignsSlots,
        order);
  }

  private static byte @Nullable [] logData(byte[] stateMachineEntry) throws IOException {
    CodedInputStream in = CodedInputStream.newInstance(stateMachineEntry);
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      if (WireFormat.getTagFieldNumber(tag) == LOG_DATA) {
        return in.readByteArray();
      }
      in.skipField(tag);
    }
    return null;
  }

  /** Entries of the metadata group start with a different byte and are ignored. */
  private static Data data(ByteBuffer in) throws IOException {
    int kind = in.get();
    return switch (kind) {
      case MICROS -> {
        varint(in);
        yield data(in);
      }
      case RECORDED_REPLIES -> {
        block(in);
        yield data(in);
      }
      case BATCH -> batch(in);
      case BATCH_WITH_BUDGET, BATCH_WITH_SUBSCRIBERS -> {
        if (kind == BATCH_WITH_SUBSCRIBERS) {
          block(in);
        }
        for (int i = 0; i < BUDGET_FIELDS; i++) {
          varint(in);
        }
        yield batch(in);
      }
      case CONTROL -> {
        ControlEntry control = ControlEntry.parseFrom(in);
        yield new Data(
            control.getStampMillis(),
            List.of(),
            control.getMove().toBuilder().clearCopy().build(),
            control.getOpenSender(),
            control.getRaise().getFeatureLevel(),
            control.hasOwn());
      }
      default -> new Data(0, List.of());
    };
  }

  private static Data batch(ByteBuffer in) throws IOException {
    in.position(in.position() + NODE_AND_INCARNATION_BYTES);
    varint(in); // number
    final long timestamp = varint(in);
    long count = varint(in);
    List<Item> items = new ArrayList<>();
    for (long i = 0; i < count; i++) {
      items.add(item(in));
    }
    if (in.hasRemaining()) {
      throw new IOException(in.remaining() + " trailing bytes in a log entry");
    }
    return new Data(timestamp, items);
  }

  private static Item item(ByteBuffer in) throws IOException {
    long head = varint(in);
    if (head == 0) {
      return forwardedItem(in);
    }
    if ((head & 1) == 0) {
      return Item.of(arguments(in, head >>> 1));
    }
    Map<String, Long> watched = new LinkedHashMap<>();
    for (long w = varint(in); w > 0; w--) {
      watched.put(block(in), zigzag(in));
    }
    List<List<String>> commands = new ArrayList<>();
    for (long c = 0; c < head >>> 1; c++) {
      commands.add(arguments(in, varint(in)));
    }
    return new Item(List.copyOf(commands), true, watched);
  }

  private static Item forwardedItem(ByteBuffer in) throws IOException {
    if (varint(in) != 0) {
      throw new IOException("a log entry has item facts, which no workload causes");
    }
    int flags = in.get();
    boolean continuesRun = (flags & CONTINUES_RUN) != 0;
    int database = in.get();
    long sender = varint(in);
    long number = varint(in);
    long floor = number - zigzag(in);
    varint(in); // the reply that may be released
    if ((flags & MAX_REPLY) != 0) {
      varint(in);
    }
    long predecessor = (flags & PREDECESSOR) != 0 ? number - zigzag(in) : 0;
    Item item = item(in);
    in.position(in.position() + item.watched().size()); // a workload stays in one database
    return new Item(
        item.commands(),
        item.isTransaction(),
        item.watched(),
        new Forwarded(sender, number, floor, continuesRun ? number - 1 : predecessor, database));
  }

  private static long zigzag(ByteBuffer in) {
    long encoded = varint(in);
    return encoded >>> 1 ^ -(encoded & 1);
  }

  private static List<String> arguments(ByteBuffer in, long count) {
    List<String> arguments = new ArrayList<>();
    for (long i = 0; i < count; i++) {
      arguments.add(block(in));
    }
    return arguments;
  }

  private static String block(ByteBuffer in) {
    byte[] bytes = new byte[Math.toIntExact(varint(in))];
    in.get(bytes);
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private static long varint(ByteBuffer in) {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      byte b = in.get();
      value |= (long) (b & 0x7f) << shift;
      if (b >= 0) {
        return value;
      }
    }
  }
}
