package io.flotilla.statemachine.log;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.log.Advance;
import io.flotilla.proto.log.Check;
import io.flotilla.proto.log.ControlEntry;
import io.flotilla.proto.log.Evict;
import io.flotilla.proto.log.Genesis;
import io.flotilla.proto.log.ItemFacts;
import io.flotilla.proto.log.Libraries;
import io.flotilla.proto.log.OpenSender;
import io.flotilla.proto.log.Own;
import io.flotilla.proto.log.Piece;
import io.flotilla.proto.log.Raise;
import io.flotilla.proto.log.Setting;
import io.flotilla.proto.log.Settle;
import io.flotilla.proto.log.Sweep;
import io.flotilla.proto.log.Unpack;
import io.flotilla.proto.log.Withdraw;
import io.flotilla.statemachine.acl.AclRuleException;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SharingWriter;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes log entries. The format must stay readable forever.
 *
 * <pre>
 *   entry   := 0x01 batch | 0x02 ControlEntry (protobuf) | 0x03 budget batch             0x03 from feature level 3 on
 *            | 0x04 SubscriberCounts (a block) budget batch                      from feature level 3 on
 *            | 0x05 micros:varint entry                         before 0x01, 0x03 or 0x04; from feature level 4 on
 *            | 0x06 RecordedReplies (a block) entry             before a batch; from feature level 4 on
 *            | 0x07 sequence:varint dependencies:varint entry   before all of these; from feature level 4 on
 *   budget  := free:varint growth:varint reply:varint steps:varint
 *   batch   := node[20] incarnation:u64 number:varint stamp:varint count:varint item*
 *   item    := argc&lt;&lt;1:varint argument*                                               a command
 *            | commands&lt;&lt;1|1:varint watched:varint (block version:signed)* (argc argument*)*   a transaction
 *            | 0x00 ItemFacts (protobuf, a block) item                    before a command; from feature level 2 on
 *            | 0x00 0x00 forwarded item database:u8*      one database per watched key; from feature level 3 on
 *   forwarded := flags:u8 database:u8 sender:varint number:varint number-floor:signed released:varint [max-reply:varint]
 *                [number-predecessor:signed]
 *                flags: 1 continues the run, 2 database 0 is split, and from feature level 4 on: 4 has max-reply, 8 has predecessor,
 *                and from feature level 6 on: 16 exceeds a coordinator
 *   argument := block := length:varint byte*
 * </pre>
 *
 * <p>Batches are the hot path and use a simple custom encoding; everything else is protobuf. Ratis
 * checksums every log record, so there is no checksum here. Golden bytes in the tests keep both
 * formats readable.
 */
public final class EntryCodec {
  private static final int BATCH = 1;
  private static final int CONTROL = 2;
  private static final int BATCH_WITH_BUDGET = 3;
  private static final int BATCH_WITH_SUBSCRIBERS = 4;
  private static final int MICROS = 5;
  private static final int RECORDED_REPLIES = 6;
  private static final int ORDER = 7;
  private static final int FACTS = 0;
  private static final int CONTINUES_RUN = 1;
  private static final int SPLIT = 2;
  private static final int MAX_REPLY = 4;
  private static final int PREDECESSOR = 8;
  private static final int EXCEEDS_COORDINATOR = 16;
  private static final int NODE_BYTES = 20;
  private static final int UNCOPIED_BYTES = 64 * 1024;

  private EntryCodec() {}

  /** Writes an entry. A batch's {@link BatchItem.LocalRead}s are skipped. */
  public static void encode(LogEntry entry, ByteSink sink) {
    if (entry instanceof LogEntry.Batch batch) {
      if (!batch.order().isNone()) {
        sink.u8(ORDER).varint(batch.order().sequence()).varint(batch.order().dependencies());
      }
      if (!batch.recorded().isEmpty()) {
        sink.u8(RECORDED_REPLIES).block(batch.recorded().encode());
      }
      if (batch.microsOfMilli() != 0) {
        sink.u8(MICROS).varint(batch.microsOfMilli());
      }
      encodeBatch(batch, sink);
    } else {
      sink.u8(CONTROL);
      byte[] control = control(entry).toByteArray();
      sink.raw(control, 0, control.length);
    }
  }

  /** Encodes an entry into a new array. */
  public static byte[] encode(LogEntry entry) {
    ByteSink sink = new ByteSink(256);
    encode(entry, sink);
    return sink.toByteArray();
  }

  /**
   * Reads an entry.
   *
   * @throws CorruptException if the bytes are not a valid entry
   */
  public static LogEntry decode(ByteBuffer bytes) {
    ByteSource source = new ByteSource(bytes);
    int kind = source.u8();
    if (kind != ORDER) {
      return decodeWithReplies(kind, source);
    }
    BatchOrder order = new BatchOrder(source.varint(), source.varint());
    if (decodeWithReplies(source.u8(), source) instanceof LogEntry.Batch batch) {
      return batch.with(order);
    }
    throw new CorruptException("a sequence number is not followed by a batch");
  }

  /** Returns an entry's budget without decoding its items; null if it has none. */
  public static @Nullable EntryBudget budgetOf(ByteBuffer bytes) {
    ByteSource source = new ByteSource(bytes);
    while (true) {
      switch (source.u8()) {
        case ORDER -> {
          source.varint();
          source.varint();
        }
        case MICROS -> source.varint();
        case RECORDED_REPLIES -> source.block();
        case BATCH_WITH_SUBSCRIBERS -> {
          source.block();
          return budget(source);
        }
        case BATCH_WITH_BUDGET -> {
          return budget(source);
        }
        default -> {
          return null;
        }
      }
    }
  }

  /** Whether an entry may change the settings. It decodes no batch and nothing large. */
  public static boolean maySettle(ByteBuffer bytes) {
    if (bytes.get(bytes.position()) != CONTROL) {
      return false;
    }
    LogEntry entry = bytes.remaining() > UNCOPIED_BYTES ? null : decode(bytes);
    return entry == null || entry instanceof LogEntry.Settle || entry instanceof LogEntry.Unpack;
  }

  private static LogEntry decodeWithReplies(int kind, ByteSource source) {
    if (kind != RECORDED_REPLIES) {
      return decode(kind, source);
    }
    RecordedReplies recorded = RecordedReplies.decode(source.block());
    if (decode(source.u8(), source) instanceof LogEntry.Batch batch) {
      return batch.with(recorded);
    }
    throw new CorruptException("recorded replies are not followed by a batch");
  }

  private static LogEntry decode(int kind, ByteSource source) {
    return switch (kind) {
      case BATCH -> decodeBatch(source, null, SubscriberCounts.NONE);
      case BATCH_WITH_BUDGET -> decodeBatch(source, budget(source), SubscriberCounts.NONE);
      case BATCH_WITH_SUBSCRIBERS -> {
        SubscriberCounts subscribers = SubscriberCounts.decode(source.block());
        yield decodeBatch(source, budget(source), subscribers);
      }
      case MICROS -> decodeWithMicros(source);
      case CONTROL -> decodeControl(source.raw(source.remaining()));
      default -> throw new CorruptException("log entry has unknown kind " + kind);
    };
  }

  private static LogEntry decodeWithMicros(ByteSource source) {
    int micros = (int) source.varint();
    int kind = source.u8();
    if (kind != MICROS && decode(kind, source) instanceof LogEntry.Batch batch) {
      return batch.withMicrosOfMilli(micros);
    }
    throw new CorruptException("microseconds are not followed by a batch");
  }

  private static EntryBudget budget(ByteSource source) {
    return new EntryBudget(source.varint(), source.varint(), source.varint(), source.varint());
  }

  private static void encodeBatch(LogEntry.Batch batch, ByteSink sink) {
    EntryBudget budget = batch.budget();
    if (budget == null) {
      sink.u8(BATCH);
    } else {
      if (batch.subscribers().equals(SubscriberCounts.NONE)) {
        sink.u8(BATCH_WITH_BUDGET);
      } else {
        sink.u8(BATCH_WITH_SUBSCRIBERS).block(batch.subscribers().encode());
      }
      sink.varint(budget.freeBytes()).varint(budget.growthBytes());
      sink.varint(budget.replyBytes()).varint(budget.steps());
    }
    sink.raw(HexFormat.of().parseHex(batch.id().node().hex()), 0, NODE_BYTES);
    sink.u64(batch.id().incarnation()).varint(batch.id().number()).varint(batch.timestampMillis());
    int count = 0;
    for (BatchItem item : batch.items()) {
      if (!(item instanceof BatchItem.LocalRead)) {
        count++;
      }
    }
    sink.varint(count);
    Consumer<byte[]> blocks = sink::block;
    for (BatchItem item : batch.items()) {
      encodeItem(item, sink, blocks);
    }
  }

  private static void encodeItem(BatchItem item, ByteSink sink, Consumer<byte[]> blocks) {
    switch (item) {
      case BatchItem.Single single -> {
        facts(single.overLimit(), single.caller(), single.migrationRun(), sink);
        sink.varint((long) single.argv().length << 1);
        arguments(single.argv(), blocks);
      }
      case BatchItem.Transaction transaction -> {
        facts(false, transaction.caller(), transaction.migrationRun(), sink);
        sink.varint((long) transaction.commands().size() << 1 | 1);
        sink.varint(transaction.watched().size());
        for (BatchItem.Watched watched : transaction.watched()) {
          sink.block(watched.key()).signed(watched.version());
        }
        for (byte[][] argv : transaction.commands()) {
          sink.varint(argv.length);
          arguments(argv, blocks);
        }
      }
      case BatchItem.Chunked chunked ->
          sink.varint(FACTS)
              .block(
                  ItemFacts.newBuilder()
                      .setParcel(chunked.chunkedId())
                      .addAllAfter(chunked.after().toProto())
                      .build()
                      .toByteArray());
      case BatchItem.Forwarded forwarded -> encodeForwarded(forwarded, sink, blocks);
      case BatchItem.LocalRead read -> {}
    }
  }

  private static void encodeForwarded(
      BatchItem.Forwarded forwarded, ByteSink sink, Consumer<byte[]> blocks) {
    Scope scope = forwarded.scope();
    int flags =
        (forwarded.continuesRun() ? CONTINUES_RUN : 0)
            | (scope.mode() == Scope.Mode.PLAIN_SPLIT ? SPLIT : 0)
            | (forwarded.maxReplyBytes() != 0 ? MAX_REPLY : 0)
            | (forwarded.predecessor() != 0 ? PREDECESSOR : 0)
            | (forwarded.exceedsCoordinator() ? EXCEEDS_COORDINATOR : 0);
    sink.varint(FACTS).varint(0).u8(flags).u8(scope.database());
    sink.varint(forwarded.sender()).varint(forwarded.number());
    sink.signed(forwarded.number() - forwarded.floor()).varint(forwarded.released());
    if ((flags & MAX_REPLY) != 0) {
      sink.varint(forwarded.maxReplyBytes());
    }
    if ((flags & PREDECESSOR) != 0) {
      sink.signed(forwarded.number() - forwarded.predecessor());
    }
    encodeWithDatabases(forwarded.item(), sink, blocks);
  }

  /**
   * Writes a command, or a transaction with the databases of its watched keys.
   *
   * @param blocks writes an argument with its length, like {@link ByteSink#block}
   */
  public static void encodeWithDatabases(BatchItem item, ByteSink sink, Consumer<byte[]> blocks) {
    encodeItem(item, sink, blocks);
    if (item instanceof BatchItem.Transaction transaction) {
      transaction.watched().forEach(watched -> sink.u8(watched.database()));
    }
  }

  private static BatchItem decodeForwarded(ByteSource source, ItemReader reader) {
    int flags = source.u8();
    if ((flags & ~(CONTINUES_RUN | SPLIT | MAX_REPLY | PREDECESSOR | EXCEEDS_COORDINATOR)) != 0) {
      throw new CorruptException("forwarded item has unknown flags " + flags);
    }
    Scope scope = Scope.plain(database(source), (flags & SPLIT) != 0);
    long sender = source.varint();
    long number = source.varint();
    long floor = number - source.signed();
    long released = source.varint();
    long maxReplyBytes = (flags & MAX_REPLY) != 0 ? source.varint() : 0;
    long predecessor = (flags & PREDECESSOR) != 0 ? number - source.signed() : 0;
    BatchItem item = decodeWithDatabases(source, reader);
    return new BatchItem.Forwarded(
        sender,
        number,
        floor,
        (flags & CONTINUES_RUN) != 0,
        released,
        scope,
        item,
        maxReplyBytes,
        predecessor,
        (flags & EXCEEDS_COORDINATOR) != 0);
  }

  /** Reads what {@link #encodeWithDatabases} wrote. */
  public static BatchItem decodeWithDatabases(ByteSource source, ItemReader reader) {
    BatchItem item = decodeItem(source, reader, false);
    if (item instanceof BatchItem.Single) {
      return item;
    }
    if (!(item instanceof BatchItem.Transaction transaction)) {
      throw new CorruptException("a forwarded item is neither a command nor a transaction");
    }
    List<BatchItem.Watched> watched = new ArrayList<>(transaction.watched().size());
    for (BatchItem.Watched each : transaction.watched()) {
      watched.add(new BatchItem.Watched(each.key(), each.version(), database(source)));
    }
    return new BatchItem.Transaction(watched, transaction.commands(), transaction.caller());
  }

  private static int database(ByteSource source) {
    int database = source.u8();
    if (!DatabaseArguments.exists(database)) {
      throw new CorruptException("invalid database " + database);
    }
    return database;
  }

  private static void arguments(byte[][] argv, Consumer<byte[]> blocks) {
    for (byte[] argument : argv) {
      blocks.accept(argument);
    }
  }

  /** Encodes an item to be sent in chunks. Long arguments are not copied. */
  public static ByteString pack(BatchItem item) {
    SharingWriter writer = new SharingWriter(UNCOPIED_BYTES);
    encodeItem(item, writer.sink(), writer);
    return ByteString.copyFrom(writer.finish());
  }

  /** Decodes an item from its reassembled chunks. */
  public static BatchItem unpack(ByteString chunked) {
    return decodeItem(ByteSource.of(chunked), new ItemReader(Permissions::parse), true);
  }

  /** The number of arrays that {@link #unpack} would allocate for commands and their arguments. */
  public static long countArrays(ByteString chunked) {
    ItemReader reader = ItemReader.counting();
    var unused = decodeItem(ByteSource.of(chunked), reader, true);
    return reader.arrays();
  }

  private static LogEntry.Batch decodeBatch(
      ByteSource source, @Nullable EntryBudget budget, SubscriberCounts subscribers) {
    NodeId node = new NodeId(HexFormat.of().formatHex(source.raw(NODE_BYTES)));
    BatchId id = new BatchId(node, source.u64(), source.varint());
    long timestamp = source.varint();
    int count = source.count(1);
    List<BatchItem> items = new ArrayList<>(count);
    ItemReader reader = new ItemReader(Permissions::parse);
    for (int i = 0; i < count; i++) {
      items.add(decodeItem(source, reader, true));
    }
    source.end();
    return new LogEntry.Batch(id, timestamp, items, budget, subscribers);
  }

  private static BatchItem decodeItem(
      ByteSource source, ItemReader reader, boolean mayBeForwarded) {
    long tag = source.varint();
    boolean overLimit = false;
    int migrationRun = 0;
    Permissions caller = Permissions.ALL;
    if (tag == FACTS) {
      byte[] encodedFacts = source.block();
      if (encodedFacts.length == 0 && mayBeForwarded) {
        return decodeForwarded(source, reader);
      }
      ItemFacts facts = facts(encodedFacts);
      if (facts.getParcel() != 0) {
        return new BatchItem.Chunked(
            facts.getParcel(), Dependencies.fromProto(facts.getAfterList()));
      }
      overLimit = facts.getOverLimit();
      migrationRun = facts.getMigrationRun();
      caller = caller(facts, reader);
      tag = source.varint();
    }
    return (tag & 1) == 0
        ? new BatchItem.Single(reader.argv(source, tag >>> 1), overLimit, caller, migrationRun)
        : transaction(source, reader, tag >>> 1, caller, migrationRun);
  }

  private static Permissions caller(ItemFacts facts, ItemReader reader) {
    String text = facts.getCaller().toString(StandardCharsets.ISO_8859_1);
    try {
      return text.isEmpty() ? Permissions.ALL : reader.caller(text);
    } catch (AclRuleException e) {
      throw new CorruptException("cannot parse caller permissions: " + e.getMessage());
    }
  }

  private static void facts(
      boolean overLimit, Permissions caller, int migrationRun, ByteSink sink) {
    if (overLimit || migrationRun != 0 || !caller.allowsAll()) {
      ByteString permissions =
          ByteString.copyFrom(caller.allowsAll() ? "" : caller.text(), StandardCharsets.ISO_8859_1);
      sink.varint(FACTS)
          .block(
              ItemFacts.newBuilder()
                  .setOverLimit(overLimit)
                  .setCaller(permissions)
                  .setMigrationRun(migrationRun)
                  .build()
                  .toByteArray());
    }
  }

  private static ItemFacts facts(byte[] bytes) {
    try {
      return ItemFacts.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("cannot parse ItemFacts: " + e.getMessage());
    }
  }

  private static BatchItem.Transaction transaction(
      ByteSource source, ItemReader reader, long size, Permissions caller, int migrationRun) {
    if (!source.mayHave(size)) {
      throw new CorruptException(
          "invalid transaction: " + size + " commands in " + source.remaining() + " bytes");
    }
    int watches = source.count(2);
    List<BatchItem.Watched> watched = new ArrayList<>(watches);
    for (int i = 0; i < watches; i++) {
      watched.add(new BatchItem.Watched(source.block(), source.signed()));
    }
    List<byte[][]> commands = new ArrayList<>((int) size);
    for (long i = 0; i < size; i++) {
      commands.add(reader.argv(source, source.varint()));
    }
    return new BatchItem.Transaction(watched, commands, caller, migrationRun);
  }

  private static ControlEntry control(LogEntry entry) {
    ControlEntry.Builder control =
        ControlEntry.newBuilder().setStampMillis(entry.timestampMillis());
    switch (entry) {
      case LogEntry.Batch batch ->
          throw new IllegalArgumentException("a batch is not a control entry");
      case LogEntry.Advance advance -> control.setAdvance(Advance.getDefaultInstance());
      case LogEntry.Sweep sweep -> {
        Sweep.Builder keys = Sweep.newBuilder();
        sweep.keys().forEach(each -> keys.addKeys(UnsafeByteOperations.unsafeWrap(each.key())));
        control.setSweep(keys.setDatabases(databases(sweep.keys(), DatabaseKey::database)));
      }
      case LogEntry.Evict evict -> {
        Evict.Builder keys = Evict.newBuilder();
        for (BatchItem.Watched each : evict.keys()) {
          keys.addKeys(UnsafeByteOperations.unsafeWrap(each.key())).addVersions(each.version());
        }
        control.setEvict(keys.setDatabases(databases(evict.keys(), BatchItem.Watched::database)));
      }
      case LogEntry.Genesis genesis ->
          control.setGenesis(
              Genesis.newBuilder()
                  .setHashKey0(genesis.hash().k0())
                  .setHashKey1(genesis.hash().k1()));
      case LogEntry.Own own ->
          control.setOwn(
              Own.newBuilder().addAllSlots(own.slots().stream().map(EntryCodec::range).toList()));
      case LogEntry.Check check -> control.setCheck(Check.newBuilder().setCheckId(check.checkId()));
      case LogEntry.Settle settle ->
          control.setSettle(
              Settle.newBuilder()
                  .setVersion(settle.version())
                  .addAllSettings(settings(settle.settings())));
      case LogEntry.Withdraw withdraw -> control.setWithdraw(withdrawal(withdraw.waiters()));
      case LogEntry.Libraries all ->
          control.setLibraries(
              Libraries.newBuilder().setVersion(all.version()).addAllTexts(all.texts()));
      case LogEntry.ResetClock reset -> control.getResetClockBuilder().setTerm(reset.term());
      case LogEntry.Scripts scripts -> control.getScriptsBuilder().addAllTexts(scripts.texts());
      case LogEntry.Move move -> control.setMove(move.step());
      case LogEntry.Chunk chunk ->
          control.setPiece(
              Piece.newBuilder()
                  .setParcel(chunk.chunkedId())
                  .setPlace(chunk.chunkIndex())
                  .setContent(chunk.content()));
      case LogEntry.Unpack unpack ->
          control.setUnpack(Unpack.newBuilder().setParcel(unpack.chunkedId()));
      case LogEntry.OpenSender open ->
          control.setOpenSender(
              OpenSender.newBuilder()
                  .setNode(open.node().hex())
                  .setIncarnation(open.incarnation()));
      case LogEntry.Archived archived -> {
        control
            .getArchivedBuilder()
            .setGeneration(archived.generation())
            .setOn(archived.on())
            .setIndex(archived.index())
            .setClockSkewMillis(archived.clockSkewMillis());
        if (archived.log() != null) {
          control.getArchivedBuilder().setLog(archived.log());
        }
      }
      case LogEntry.Raise raise ->
          control.setRaise(Raise.newBuilder().setFeatureLevel(raise.featureLevel()));
    }
    return control.build();
  }

  private static LogEntry decodeControl(byte[] bytes) {
    ControlEntry control;
    try {
      control = ControlEntry.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("cannot parse control entry: " + e.getMessage());
    }
    long timestamp = control.getStampMillis();
    return switch (control.getKindCase()) {
      case ADVANCE -> new LogEntry.Advance(timestamp);
      case SWEEP -> new LogEntry.Sweep(timestamp, swept(control.getSweep()));
      case EVICT -> new LogEntry.Evict(timestamp, victims(control.getEvict()));
      case GENESIS ->
          new LogEntry.Genesis(
              timestamp,
              new SipHash(control.getGenesis().getHashKey0(), control.getGenesis().getHashKey1()));
      case OWN ->
          new LogEntry.Own(
              timestamp, control.getOwn().getSlotsList().stream().map(EntryCodec::range).toList());
      case CHECK -> new LogEntry.Check(timestamp, control.getCheck().getCheckId());
      case SETTLE ->
          new LogEntry.Settle(
              timestamp,
              control.getSettle().getVersion(),
              settings(control.getSettle().getSettingsList()));
      case WITHDRAW -> new LogEntry.Withdraw(timestamp, waiters(control.getWithdraw()));
      case LIBRARIES ->
          new LogEntry.Libraries(
              timestamp,
              control.getLibraries().getVersion(),
              control.getLibraries().getTextsList());
      case RESET_CLOCK -> new LogEntry.ResetClock(timestamp, control.getResetClock().getTerm());
      case SCRIPTS -> new LogEntry.Scripts(timestamp, control.getScripts().getTextsList());
      case MOVE -> new LogEntry.Move(timestamp, control.getMove());
      case PIECE ->
          new LogEntry.Chunk(
              timestamp,
              control.getPiece().getParcel(),
              control.getPiece().getPlace(),
              control.getPiece().getContent());
      case UNPACK -> new LogEntry.Unpack(timestamp, control.getUnpack().getParcel());
      case RAISE -> new LogEntry.Raise(timestamp, control.getRaise().getFeatureLevel());
      case OPEN_SENDER -> openSender(timestamp, control.getOpenSender());
      case ARCHIVED ->
          new LogEntry.Archived(
              timestamp,
              control.getArchived().getGeneration(),
              control.getArchived().getOn(),
              control.getArchived().getIndex(),
              control.getArchived().hasLog() ? control.getArchived().getLog() : null,
              control.getArchived().getClockSkewMillis());
      case KIND_NOT_SET ->
          throw new CorruptException("control entry kind is not supported by this version");
    };
  }

  private static LogEntry openSender(long timestamp, OpenSender open) {
    try {
      return new LogEntry.OpenSender(timestamp, new NodeId(open.getNode()), open.getIncarnation());
    } catch (IllegalArgumentException e) {
      throw new CorruptException("invalid sender: " + e.getMessage());
    }
  }

  /** One byte per key, or nothing if all keys are in database 0. */
  private static <K> ByteString databases(List<K> keys, ToIntFunction<K> database) {
    byte[] numbers = new byte[keys.size()];
    boolean needed = false;
    for (int i = 0; i < numbers.length; i++) {
      numbers[i] = (byte) database.applyAsInt(keys.get(i));
      needed |= numbers[i] != 0;
    }
    return needed ? UnsafeByteOperations.unsafeWrap(numbers) : ByteString.EMPTY;
  }

  private static int[] databases(ByteString encoded, int keys) {
    int[] numbers = new int[keys];
    if (!encoded.isEmpty()) {
      ByteSource source = ByteSource.of(encoded);
      Arrays.setAll(numbers, i -> database(source));
      source.end();
    }
    return numbers;
  }

  private static List<DatabaseKey> swept(Sweep sweep) {
    int[] databases = databases(sweep.getDatabases(), sweep.getKeysCount());
    List<DatabaseKey> keys = new ArrayList<>(databases.length);
    for (int i = 0; i < databases.length; i++) {
      keys.add(new DatabaseKey(databases[i], sweep.getKeys(i).toByteArray()));
    }
    return keys;
  }

  private static List<BatchItem.Watched> victims(Evict evict) {
    if (evict.getKeysCount() != evict.getVersionsCount()) {
      throw new CorruptException(
          "invalid eviction entry: "
              + evict.getKeysCount()
              + " keys but "
              + evict.getVersionsCount()
              + " versions");
    }
    int[] databases = databases(evict.getDatabases(), evict.getKeysCount());
    List<BatchItem.Watched> keys = new ArrayList<>(evict.getKeysCount());
    for (int i = 0; i < evict.getKeysCount(); i++) {
      keys.add(
          new BatchItem.Watched(
              evict.getKeys(i).toByteArray(), evict.getVersions(i), databases[i]));
    }
    return keys;
  }

  /** Converts a slot range to protobuf. */
  public static io.flotilla.proto.log.SlotRange range(LogEntry.SlotRange range) {
    return io.flotilla.proto.log.SlotRange.newBuilder()
        .setFirst(range.first())
        .setLast(range.last())
        .setEpoch(range.epoch())
        .build();
  }

  /** Converts a slot range from protobuf. */
  public static LogEntry.SlotRange range(io.flotilla.proto.log.SlotRange range) {
    return new LogEntry.SlotRange(range.getFirst(), range.getLast(), range.getEpoch());
  }

  /** Converts slots to protobuf. */
  public static List<io.flotilla.proto.log.SlotRange> ranges(SlotSet slots) {
    return slots.ranges((first, last) -> range(new LogEntry.SlotRange(first, last, 0)));
  }

  /** Converts slots from protobuf. */
  public static SlotSet slots(List<io.flotilla.proto.log.SlotRange> ranges) {
    return SlotSet.of(ranges, range -> range.getFirst(), range -> range.getLast());
  }

  /** Converts settings to protobuf, sorted by name. */
  public static List<Setting> settings(Map<String, String> settings) {
    List<Setting> list = new ArrayList<>();
    new TreeMap<>(settings)
        .forEach(
            (name, value) -> list.add(Setting.newBuilder().setName(name).setValue(value).build()));
    return list;
  }

  /** Converts settings from protobuf, sorted by name. */
  public static Map<String, String> settings(List<Setting> list) {
    Map<String, String> settings = new TreeMap<>();
    list.forEach(setting -> settings.put(setting.getName(), setting.getValue()));
    return settings;
  }

  private static Withdraw.Builder withdrawal(List<Waiter.Name> waiters) {
    Waiter.Name first = waiters.getFirst();
    Withdraw.Builder all = Withdraw.newBuilder().setIndex(first.index()).setPlace(first.position());
    waiters.stream().skip(1).forEach(each -> all.addOthers(withdrawal(List.of(each))));
    return all;
  }

  private static List<Waiter.Name> waiters(Withdraw first) {
    return Stream.concat(Stream.of(first), first.getOthersList().stream())
        .map(each -> new Waiter.Name(each.getIndex(), each.getPlace()))
        .toList();
  }
}
