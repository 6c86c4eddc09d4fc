package io.flotilla.statemachine.modules.bloom;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.ITEM_EXISTS;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.NOT_FOUND;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.bool;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.changed;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.check;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.checkArity;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.existing;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.itemsFrom;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.sketch.FilterChunks;
import io.flotilla.statemachine.modules.sketch.InfoReply;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The BF commands. */
public final class BloomCommands {
  /** The command group. */
  public static final CommandGroup GROUP = SketchCommands.group("bf", AclCategory.BLOOM, specs());

  private static final Reply.Error NONSCALING_FULL =
      new Reply.Error("ERR non scaling filter is full");
  private static final Reply.Error CANNOT_GROW =
      new Reply.Error("ERR filter is full: it has reached 256 MiB or the lowest error rate");
  private static final Reply.Error BAD_INFO_FIELD = new Reply.Error("Invalid information value");
  private static final Reply.Error UNKNOWN_ARGUMENT = new Reply.Error("Unknown argument received");

  /** The options of BF.INFO, in the order of its reply. */
  private static final List<String> INFO_FIELDS =
      List.of("CAPACITY", "SIZE", "FILTERS", "ITEMS", "EXPANSION");

  // The sizes of Redis's structures, which BF.INFO includes.
  private static final int REPORTED_FILTER_BYTES = 32;
  private static final int REPORTED_LAYER_BYTES = 64;

  private BloomCommands() {}

  private static List<CommandSpec> specs() {
    return List.of(
        write(
                "BF.RESERVE key error_rate capacity [EXPANSION expansion] [NONSCALING]",
                BloomCommands::reserve)
            .summary("Creates an empty Bloom filter.")
            .complexity("O(N) for a capacity of N")
            .flags(DENYOOM, FAST)
            .scansValue(),
        write("BF.ADD key item", BloomCommands::add)
            .summary("Adds an item to a Bloom filter, which it creates if necessary.")
            .complexity("O(K) for K hash functions")
            .flags(DENYOOM),
        write("BF.MADD key item [item ...]", BloomCommands::madd)
            .summary("Adds items to a Bloom filter, which it creates if necessary.")
            .complexity("O(K*N) for K hash functions and N items")
            .flags(DENYOOM),
        write(
                "BF.INSERT key [CAPACITY capacity] [ERROR error] [EXPANSION expansion] [NOCREATE]"
                    + " [NONSCALING] ITEMS item [item ...]",
                BloomCommands::insert)
            .summary("Adds items to a Bloom filter, with options for creating it.")
            .complexity("O(K*N) for K hash functions and N items")
            .flags(DENYOOM),
        read("BF.EXISTS key item", BloomCommands::exists)
            .summary("Tests whether an item may have been added to a Bloom filter.")
            .complexity("O(1)"),
        read("BF.MEXISTS key item [item ...]", BloomCommands::mexists)
            .summary("Tests whether each item may have been added to a Bloom filter.")
            .complexity("O(K*N) for K hash functions and N items"),
        read("BF.CARD key", BloomCommands::card)
            .summary("Returns the number of items that a Bloom filter has accepted as new.")
            .complexity("O(1)")
            .flags(FAST),
        read("BF.INFO key [CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]", BloomCommands::info)
            .summary("Returns the parameters and size of a Bloom filter.")
            .complexity("O(1)")
            .flags(FAST),
        read("BF.SCANDUMP key iterator", BloomCommands::scanDump)
            .summary("Returns the next chunk of a serialized Bloom filter.")
            .complexity("O(N) for a chunk of N bytes"),
        write("BF.LOADCHUNK key iterator data", BloomCommands::loadChunk)
            .summary("Restores a chunk that BF.SCANDUMP returned.")
            .complexity("O(N) for a filter of N bytes")
            .flags(DENYOOM));
  }

  private static Reply reserve(WriteContext context, Arguments arguments) {
    checkArity(arguments.count() <= 7, "bf.reserve");
    BloomOptions options = new BloomOptions();
    options.parseError(arguments, 2);
    options.parseCapacity(arguments, 3);
    for (int i = 4; i < arguments.count(); i++) {
      if (arguments.is(i, "NONSCALING")) {
        options.nonScaling();
      } else if (arguments.is(i, "EXPANSION") && i + 1 < arguments.count()) {
        options.parseExpansion(arguments, ++i);
      } else {
        throw arguments.syntaxError();
      }
    }
    options.checkConsistent();
    check(context.read(arguments.at(1), BloomFilter.TYPE) == null, ITEM_EXISTS);
    changed(context, arguments, options.create(context), "bf.reserve");
    return Reply.OK;
  }

  private static Reply add(WriteContext context, Arguments arguments) {
    return addAll(context, arguments, 2, new BloomOptions(), "bf.add").getFirst();
  }

  private static Reply madd(WriteContext context, Arguments arguments) {
    return Reply.array(addAll(context, arguments, 2, new BloomOptions(), "bf.madd"));
  }

  private static Reply insert(WriteContext context, Arguments arguments) {
    BloomOptions options = new BloomOptions();
    boolean creates = true;
    int i = 2;
    for (; !arguments.is(i, "ITEMS"); i++) {
      checkArity(i + 1 < arguments.count(), "bf.insert");
      if (arguments.is(i, "CAPACITY")) {
        options.parseCapacity(arguments, ++i);
      } else if (arguments.is(i, "ERROR")) {
        options.parseError(arguments, ++i);
      } else if (arguments.is(i, "EXPANSION")) {
        options.parseExpansion(arguments, ++i);
      } else if (arguments.is(i, "NONSCALING")) {
        options.nonScaling();
      } else {
        check(arguments.is(i, "NOCREATE"), UNKNOWN_ARGUMENT);
        creates = false;
      }
    }
    checkArity(i + 1 < arguments.count(), "bf.insert");
    check(creates || context.exists(arguments.at(1)), NOT_FOUND);
    return Reply.array(addAll(context, arguments, i + 1, options, "bf.insert"));
  }

  /** Adds the items in order. The replies end with an error at the first that does not fit. */
  private static List<Reply> addAll(
      WriteContext context, Arguments arguments, int first, BloomOptions options, String event) {
    List<byte[]> items = itemsFrom(arguments, first);
    BloomFilter filter = context.modify(arguments.at(1), BloomFilter.TYPE);
    if (filter == null) {
      filter = options.create(context); // its first item is always new
    }
    reserveAdding(context.meter(), filter, items);
    List<Reply> replies = new ArrayList<>(items.size());
    boolean anyNew = false;
    for (byte[] item : items) {
      BloomFilter.Added added = filter.add(item);
      if (added == BloomFilter.Added.FULL) {
        if (filter.scaling) {
          context.stopIfUndoable(CANNOT_GROW);
        }
        replies.add(filter.scaling ? CANNOT_GROW : NONSCALING_FULL);
        break;
      }
      anyNew |= added == BloomFilter.Added.NEW;
      replies.add(bool(added == BloomFilter.Added.NEW));
    }
    if (anyNew) {
      changed(context, arguments, filter, event);
    }
    return replies;
  }

  /** Reserves the probes, and the layers for the items that the filter does not contain yet. */
  private static void reserveAdding(Meter meter, BloomFilter filter, List<byte[]> items) {
    meter.work(2 * lookupSteps(filter, items));
    if (items.size() > filter.room()) {
      long absent = items.stream().filter(item -> !filter.contains(item)).count();
      for (LayerShape layer : filter.growthFor(absent)) {
        meter.store(Sketch.layerFootprint(layer.bytes()));
        meter.work(absent * layer.probes());
      }
    }
  }

  private static long lookupSteps(BloomFilter filter, List<byte[]> items) {
    return SketchCommands.hashSteps(items) + items.size() * filter.probes();
  }

  private static Reply exists(ReadContext context, Arguments arguments) {
    BloomFilter filter = forLookup(context, arguments);
    return bool(filter != null && filter.contains(arguments.at(2)));
  }

  private static Reply mexists(ReadContext context, Arguments arguments) {
    BloomFilter filter = forLookup(context, arguments);
    return SketchCommands.each(
        itemsFrom(arguments, 2), item -> bool(filter != null && filter.contains(item)));
  }

  /** As in Redis, a lookup treats a key of another type as missing. */
  private static @Nullable BloomFilter forLookup(ReadContext context, Arguments arguments) {
    if (context.readAny(arguments.at(1)) instanceof BloomFilter filter) {
      context.meter().work(lookupSteps(filter, itemsFrom(arguments, 2)));
      return filter;
    }
    return null;
  }

  private static Reply card(ReadContext context, Arguments arguments) {
    BloomFilter filter = context.read(arguments.at(1), BloomFilter.TYPE);
    return Reply.integer(filter == null ? 0 : filter.items());
  }

  private static Reply info(ReadContext context, Arguments arguments) {
    checkArity(arguments.count() <= 3, "bf.info");
    BloomFilter filter = existing(context.read(arguments.at(1), BloomFilter.TYPE), NOT_FOUND);
    int layers = filter.layers.size();
    context.meter().worked(layers);
    long capacity = filter.layers.stream().mapToLong(layer -> layer.shape.capacity()).sum();
    long size = filter.tableBytes() + REPORTED_FILTER_BYTES + (long) REPORTED_LAYER_BYTES * layers;
    Reply expansion = filter.scaling ? Reply.integer(filter.expansion) : Reply.NIL;
    Reply.Map all =
        new InfoReply()
            .add("Capacity", capacity)
            .add("Size", size)
            .add("Number of filters", layers)
            .add("Number of items inserted", filter.items())
            .add("Expansion rate", expansion)
            .build();
    if (arguments.count() == 2) {
      return all;
    }
    for (int i = 0; i < INFO_FIELDS.size(); i++) {
      if (arguments.is(2, INFO_FIELDS.get(i))) {
        List<? extends Reply> field = all.keysAndValues().subList(2 * i, 2 * i + 2);
        return new Reply.ByProtocol(Reply.array(field.getLast()), new Reply.Map(field));
      }
    }
    throw new CommandException(BAD_INFO_FIELD);
  }

  private static Reply scanDump(ReadContext context, Arguments arguments) {
    return FilterChunks.scanDump(context, arguments, BloomFilter.TYPE, Reply.EMPTY_BULK);
  }

  private static Reply loadChunk(WriteContext context, Arguments arguments) {
    return FilterChunks.loadChunk(
        context, arguments, BloomFilter.TYPE, BloomType::parseHeader, "bf.loadchunk");
  }
}
