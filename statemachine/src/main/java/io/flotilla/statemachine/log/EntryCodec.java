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
import io.flotilla.proto.log.Own;
import io.flotilla.proto.log.Piece;
import io.flotilla.proto.log.Raise;
import io.flotilla.proto.log.Setting;
import io.flotilla.proto.log.Settle;
import io.flotilla.proto.log.Sweep;
import io.flotilla.proto.log.Unpack;
import io.flotilla.proto.log.Withdraw;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.access.RuleException;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.metadata.NodeId;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Entries as bytes, for ever.
 *
 * <pre>
 *   entry   := 0x01 batch | 0x02 ControlEntry (protobuf) | 0x03 budget batch             0x03 from feature level 3 on
 *   budget  := free:varint growth:varint reply:varint steps:varint
 *   batch   := node[20] incarnation:u64 number:varint stamp:varint count:varint item*
 *   item    := argc&lt;&lt;1:varint argument*                                               a command
 *            | commands&lt;&lt;1|1:varint watched:varint (block version:signed)* (argc argument*)*   a transaction
 *            | 0x00 ItemFacts (protobuf, a block) item                    before a command; from feature level 2 on
 *   argument := block := length:varint byte*
 * </pre>
 *
 * <p>A batch is the hot path and is a plain notation of its own; everything else is protobuf. Ratis
 * has a checksum on every log record, so there is none here. Golden bytes in the tests keep both
 * readable.
 */
public final class EntryCodec {
  private static final int BATCH = 1;
  private static final int CONTROL = 2;
  private static final int BATCH_WITH_BUDGET = 3;
  private static final int FACTS = 0;
  private static final int NODE_BYTES = 20;
  private static final int UNCOPIED_BYTES = 64 * 1024;

  private EntryCodec() {}

  /** Writes an entry. A batch's {@link Item.LocalRead}s are left out. */
  public static void encode(Entry entry, ByteSink sink) {
    if (entry instanceof Entry.Batch batch) {
      encodeBatch(batch, sink);
    } else {
      sink.u8(CONTROL);
      byte[] control = control(entry).toByteArray();
      sink.raw(control, 0, control.length);
    }
  }

  /** The bytes of an entry. */
  public static byte[] encode(Entry entry) {
    ByteSink sink = new ByteSink(256);
    encode(entry, sink);
    return sink.toByteArray();
  }

  /**
   * Reads an entry.
   *
   * @throws CorruptException if these are not the bytes of an entry
   */
  public static Entry decode(ByteBuffer bytes) {
    ByteSource source = new ByteSource(bytes);
    int kind = source.u8();
    return switch (kind) {
      case BATCH -> decodeBatch(source, null);
      case BATCH_WITH_BUDGET ->
          decodeBatch(
              source,
              new EntryBudget(source.varint(), source.varint(), source.varint(), source.varint()));
      case CONTROL -> decodeControl(source.raw(source.remaining()));
      default -> throw new CorruptException("an entry of unknown kind " + kind);
    };
  }

  private static void encodeBatch(Entry.Batch batch, ByteSink sink) {
    EntryBudget budget = batch.budget();
    if (budget == null) {
      sink.u8(BATCH);
    } else {
      sink.u8(BATCH_WITH_BUDGET).varint(budget.freeBytes()).varint(budget.growthBytes());
      sink.varint(budget.replyBytes()).varint(budget.steps());
    }
    sink.raw(HexFormat.of().parseHex(batch.id().node().hex()), 0, NODE_BYTES);
    sink.u64(batch.id().incarnation()).varint(batch.id().number()).varint(batch.stampMillis());
    int count = 0;
    for (Item item : batch.items()) {
      if (!(item instanceof Item.LocalRead)) {
        count++;
      }
    }
    sink.varint(count);
    Consumer<byte[]> blocks = sink::block;
    for (Item item : batch.items()) {
      encodeItem(item, sink, blocks);
    }
  }

  private static void encodeItem(Item item, ByteSink sink, Consumer<byte[]> blocks) {
    switch (item) {
      case Item.Single single -> {
        facts(single.overLimit(), single.caller(), sink);
        sink.varint((long) single.argv().length << 1);
        arguments(single.argv(), blocks);
      }
      case Item.Transaction transaction -> {
        facts(false, transaction.caller(), sink);
        sink.varint((long) transaction.commands().size() << 1 | 1);
        sink.varint(transaction.watched().size());
        for (Item.Watched watched : transaction.watched()) {
          sink.block(watched.key()).signed(watched.version());
        }
        for (byte[][] argv : transaction.commands()) {
          sink.varint(argv.length);
          arguments(argv, blocks);
        }
      }
      case Item.Parcel parcel ->
          sink.varint(FACTS)
              .block(ItemFacts.newBuilder().setParcel(parcel.number()).build().toByteArray());
      case Item.LocalRead read -> {}
    }
  }

  private static void arguments(byte[][] argv, Consumer<byte[]> blocks) {
    for (byte[] argument : argv) {
      blocks.accept(argument);
    }
  }

  /** An item as a parcel has it. Long arguments are not copied. */
  public static ByteString pack(Item item) {
    List<ByteString> parts = new ArrayList<>();
    ByteSink sink = new ByteSink(UNCOPIED_BYTES);
    encodeItem(
        item,
        sink,
        argument -> {
          sink.varint(argument.length);
          if (sink.size() + argument.length < UNCOPIED_BYTES) {
            sink.raw(argument, 0, argument.length);
          } else {
            parts.add(UnsafeByteOperations.unsafeWrap(sink.toByteArray()));
            parts.add(UnsafeByteOperations.unsafeWrap(argument));
            sink.clear();
          }
        });
    parts.add(UnsafeByteOperations.unsafeWrap(sink.toByteArray()));
    return ByteString.copyFrom(parts);
  }

  /** The item in a parcel. */
  public static Item unpack(ByteString parcel) {
    return decodeItem(ByteSource.of(parcel), Rights.ALL);
  }

  private static Entry.Batch decodeBatch(ByteSource source, @Nullable EntryBudget budget) {
    NodeId node = new NodeId(HexFormat.of().formatHex(source.raw(NODE_BYTES)));
    BatchId id = new BatchId(node, source.u64(), source.varint());
    long stamp = source.varint();
    int count = source.count(1);
    List<Item> items = new ArrayList<>(count);
    Rights before = Rights.ALL;
    for (int i = 0; i < count; i++) {
      Item item = decodeItem(source, before);
      before = item.caller();
      items.add(item);
    }
    source.end();
    return new Entry.Batch(id, stamp, items, budget);
  }

  private static Item decodeItem(ByteSource source, Rights before) {
    long head = source.varint();
    boolean overLimit = false;
    Rights caller = Rights.ALL;
    if (head == FACTS) {
      ItemFacts facts = facts(source.block());
      if (facts.getParcel() != 0) {
        return new Item.Parcel(facts.getParcel());
      }
      overLimit = facts.getOverLimit();
      caller = caller(facts, before);
      head = source.varint();
    }
    return (head & 1) == 0
        ? new Item.Single(argv(source, head >>> 1), overLimit, caller)
        : transaction(source, head >>> 1, caller);
  }

  /** Mostly it is the one of the item before, which is read already. */
  private static Rights caller(ItemFacts facts, Rights before) {
    String text = facts.getCaller().toString(StandardCharsets.ISO_8859_1);
    try {
      return text.isEmpty() ? Rights.ALL : text.equals(before.text()) ? before : Rights.parse(text);
    } catch (RuleException e) {
      throw new CorruptException("the rights of a caller cannot be read: " + e.getMessage());
    }
  }

  private static void facts(boolean overLimit, Rights caller, ByteSink sink) {
    if (overLimit || !caller.areAll()) {
      ByteString rights =
          ByteString.copyFrom(caller.areAll() ? "" : caller.text(), StandardCharsets.ISO_8859_1);
      sink.varint(FACTS)
          .block(
              ItemFacts.newBuilder()
                  .setOverLimit(overLimit)
                  .setCaller(rights)
                  .build()
                  .toByteArray());
    }
  }

  private static ItemFacts facts(byte[] bytes) {
    try {
      return ItemFacts.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("the facts of an item cannot be read: " + e.getMessage());
    }
  }

  private static Item.Transaction transaction(ByteSource source, long size, Rights caller) {
    if (!source.mayHave(size)) {
      throw new CorruptException(
          "a transaction of " + size + " commands in " + source.remaining() + " bytes");
    }
    int watches = source.count(2);
    List<Item.Watched> watched = new ArrayList<>(watches);
    for (int i = 0; i < watches; i++) {
      watched.add(new Item.Watched(source.block(), source.signed()));
    }
    List<byte[][]> commands = new ArrayList<>((int) size);
    for (long i = 0; i < size; i++) {
      commands.add(argv(source, source.varint()));
    }
    return new Item.Transaction(watched, commands, caller);
  }

  private static byte[][] argv(ByteSource source, long count) {
    if (count < 1 || !source.mayHave(count)) {
      throw new CorruptException(
          "a command of " + count + " arguments in " + source.remaining() + " bytes");
    }
    byte[][] argv = new byte[(int) count][];
    for (int i = 0; i < argv.length; i++) {
      argv[i] = source.block();
    }
    return argv;
  }

  private static ControlEntry control(Entry entry) {
    ControlEntry.Builder control = ControlEntry.newBuilder().setStampMillis(entry.stampMillis());
    switch (entry) {
      case Entry.Batch batch ->
          throw new IllegalArgumentException("a batch is not a control entry");
      case Entry.Advance advance -> control.setAdvance(Advance.getDefaultInstance());
      case Entry.Sweep sweep -> {
        Sweep.Builder keys = Sweep.newBuilder();
        sweep.keys().forEach(key -> keys.addKeys(UnsafeByteOperations.unsafeWrap(key)));
        control.setSweep(keys);
      }
      case Entry.Evict evict -> {
        Evict.Builder keys = Evict.newBuilder();
        for (Item.Watched each : evict.keys()) {
          keys.addKeys(UnsafeByteOperations.unsafeWrap(each.key())).addVersions(each.version());
        }
        control.setEvict(keys);
      }
      case Entry.Genesis genesis ->
          control.setGenesis(
              Genesis.newBuilder()
                  .setHashKey0(genesis.hash().k0())
                  .setHashKey1(genesis.hash().k1()));
      case Entry.Own own ->
          control.setOwn(
              Own.newBuilder().addAllSlots(own.slots().stream().map(EntryCodec::range).toList()));
      case Entry.Check check -> control.setCheck(Check.newBuilder().setCheckId(check.checkId()));
      case Entry.Settle settle ->
          control.setSettle(
              Settle.newBuilder()
                  .setVersion(settle.version())
                  .addAllSettings(settings(settle.settings())));
      case Entry.Withdraw withdraw ->
          control.setWithdraw(
              Withdraw.newBuilder()
                  .setIndex(withdraw.waiter().index())
                  .setPlace(withdraw.waiter().place()));
      case Entry.Libraries all ->
          control.setLibraries(
              Libraries.newBuilder().setVersion(all.version()).addAllTexts(all.texts()));
      case Entry.Move move -> control.setMove(move.step());
      case Entry.Piece piece ->
          control.setPiece(
              Piece.newBuilder()
                  .setParcel(piece.parcel())
                  .setPlace(piece.place())
                  .setContent(piece.content()));
      case Entry.Unpack unpack -> control.setUnpack(Unpack.newBuilder().setParcel(unpack.parcel()));
      case Entry.Raise raise ->
          control.setRaise(Raise.newBuilder().setFeatureLevel(raise.featureLevel()));
    }
    return control.build();
  }

  private static Entry decodeControl(byte[] bytes) {
    ControlEntry control;
    try {
      control = ControlEntry.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptException("a control entry that is none: " + e.getMessage());
    }
    long stamp = control.getStampMillis();
    return switch (control.getKindCase()) {
      case ADVANCE -> new Entry.Advance(stamp);
      case SWEEP ->
          new Entry.Sweep(
              stamp,
              control.getSweep().getKeysList().stream().map(ByteString::toByteArray).toList());
      case EVICT -> new Entry.Evict(stamp, victims(control.getEvict()));
      case GENESIS ->
          new Entry.Genesis(
              stamp,
              new SipHash(control.getGenesis().getHashKey0(), control.getGenesis().getHashKey1()));
      case OWN ->
          new Entry.Own(
              stamp, control.getOwn().getSlotsList().stream().map(EntryCodec::range).toList());
      case CHECK -> new Entry.Check(stamp, control.getCheck().getCheckId());
      case SETTLE ->
          new Entry.Settle(
              stamp,
              control.getSettle().getVersion(),
              settings(control.getSettle().getSettingsList()));
      case WITHDRAW ->
          new Entry.Withdraw(
              stamp,
              new Waiter.Name(control.getWithdraw().getIndex(), control.getWithdraw().getPlace()));
      case LIBRARIES ->
          new Entry.Libraries(
              stamp, control.getLibraries().getVersion(), control.getLibraries().getTextsList());
      case MOVE -> new Entry.Move(stamp, control.getMove());
      case PIECE ->
          new Entry.Piece(
              stamp,
              control.getPiece().getParcel(),
              control.getPiece().getPlace(),
              control.getPiece().getContent());
      case UNPACK -> new Entry.Unpack(stamp, control.getUnpack().getParcel());
      case RAISE -> new Entry.Raise(stamp, control.getRaise().getFeatureLevel());
      case KIND_NOT_SET ->
          throw new CorruptException("a control entry of a kind that this release does not know");
    };
  }

  private static List<Item.Watched> victims(Evict evict) {
    if (evict.getKeysCount() != evict.getVersionsCount()) {
      throw new CorruptException(
          "an eviction of "
              + evict.getKeysCount()
              + " keys by "
              + evict.getVersionsCount()
              + " versions");
    }
    List<Item.Watched> keys = new ArrayList<>(evict.getKeysCount());
    for (int i = 0; i < evict.getKeysCount(); i++) {
      keys.add(new Item.Watched(evict.getKeys(i).toByteArray(), evict.getVersions(i)));
    }
    return keys;
  }

  /** A range of slots as protobuf. */
  public static io.flotilla.proto.log.SlotRange range(Entry.SlotRange range) {
    return io.flotilla.proto.log.SlotRange.newBuilder()
        .setFirst(range.first())
        .setLast(range.last())
        .setEpoch(range.epoch())
        .build();
  }

  /** A range of slots from protobuf. */
  public static Entry.SlotRange range(io.flotilla.proto.log.SlotRange range) {
    return new Entry.SlotRange(range.getFirst(), range.getLast(), range.getEpoch());
  }

  /** Slots as protobuf. */
  public static List<io.flotilla.proto.log.SlotRange> ranges(SlotSet slots) {
    return slots.ranges((first, last) -> range(new Entry.SlotRange(first, last, 0)));
  }

  /** Slots from protobuf. */
  public static SlotSet slots(List<io.flotilla.proto.log.SlotRange> ranges) {
    return SlotSet.of(ranges, range -> range.getFirst(), range -> range.getLast());
  }

  /** Settings as protobuf, in the order of their names. */
  public static List<Setting> settings(Map<String, String> settings) {
    List<Setting> list = new ArrayList<>();
    new TreeMap<>(settings)
        .forEach(
            (name, value) -> list.add(Setting.newBuilder().setName(name).setValue(value).build()));
    return list;
  }

  /** Settings from protobuf, in the order of their names. */
  public static Map<String, String> settings(List<Setting> list) {
    Map<String, String> settings = new TreeMap<>();
    list.forEach(setting -> settings.put(setting.getName(), setting.getValue()));
    return settings;
  }
}
