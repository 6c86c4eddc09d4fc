package io.flotilla.statemachine.modules.cuckoo;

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
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The CF commands. */
public final class CuckooCommands {
  /** The command group. */
  public static final CommandGroup GROUP = SketchCommands.group("cf", AclCategory.CUCKOO, specs());

  private static final int DEFAULT_CAPACITY = 1024;
  private static final int DEFAULT_BUCKET_SIZE = 2;
  private static final int DEFAULT_ITERATIONS = 20;
  private static final int DEFAULT_EXPANSION = 1;

  /** CF.DEL compacts a filter after deletions of more than this fraction of its items. */
  private static final int COMPACTION_FRACTION = 10;

  /**
   * The limit on that compaction, about 50 ms. It may not depend on the steps that are left: a
   * transaction across shards is evaluated within its limits, and then applied without them.
   */
  private static final long MAX_AUTOMATIC_COMPACTION_STEPS = 5_000_000;

  // The sizes of Redis's structures, which CF.INFO includes.
  private static final int REPORTED_FILTER_BYTES = 40;
  private static final int REPORTED_LAYER_BYTES = 16;

  private static final Reply.Error BAD_CAPACITY = new Reply.Error("Bad capacity");
  private static final Reply.Error CAPACITY_RANGE =
      new Reply.Error(
          "Capacity must be in the range [2 * BUCKETSIZE, " + CuckooShape.MAX_CAPACITY + "]");
  private static final Reply.Error UNKNOWN_ARGUMENT = new Reply.Error("Unknown argument received");
  private static final Reply.Error NOTHING_TO_DELETE = new Reply.Error("Not found");
  private static final Reply.Error NOTHING_TO_COMPACT =
      new Reply.Error("Cuckoo filter was not found");
  private static final Reply.Error FULL = new Reply.Error("Filter is full");
  private static final Reply.Error TOO_MANY_LAYERS = new Reply.Error("Maximum expansions reached");

  private static final Reply MINUS_ONE = Reply.integer(-1);
  private static final Reply NOT_INSERTED = new Reply.ByProtocol(MINUS_ONE, bool(false));

  private enum Result {
    INSERTED,
    PRESENT,
    NO_ROOM
  }

  private CuckooCommands() {}

  private static List<CommandSpec> specs() {
    return List.of(
        write(
                "CF.RESERVE key capacity [BUCKETSIZE bucketsize] [MAXITERATIONS maxiterations]"
                    + " [EXPANSION expansion]",
                CuckooCommands::reserve)
            .summary("Creates an empty cuckoo filter.")
            .complexity("O(N) for a capacity of N")
            .flags(DENYOOM, FAST)
            .scansValue(),
        write("CF.ADD key item", (context, arguments) -> add(context, arguments, false, "cf.add"))
            .summary("Adds a copy of an item to a cuckoo filter, which it creates if necessary.")
            .complexity("O(L+I) for L layers and I iterations")
            .flags(DENYOOM),
        write(
                "CF.ADDNX key item",
                (context, arguments) -> add(context, arguments, true, "cf.addnx"))
            .summary("Adds an item to a cuckoo filter unless it may already be there.")
            .complexity("O(L+I) for L layers and I iterations")
            .flags(DENYOOM),
        write(
                "CF.INSERT key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]",
                (context, arguments) -> insert(context, arguments, false, "cf.insert"))
            .summary("Adds items to a cuckoo filter, with options for creating it.")
            .complexity("O(N*(L+I)) for N items, L layers and I iterations")
            .flags(DENYOOM),
        write(
                "CF.INSERTNX key [CAPACITY capacity] [NOCREATE] ITEMS item [item ...]",
                (context, arguments) -> insert(context, arguments, true, "cf.insertnx"))
            .summary("Adds the items that a cuckoo filter does not contain yet.")
            .complexity("O(N*(L+I)) for N items, L layers and I iterations")
            .flags(DENYOOM),
        read("CF.EXISTS key item", CuckooCommands::exists)
            .summary("Tests whether an item may be in a cuckoo filter.")
            .complexity("O(1)"),
        read("CF.MEXISTS key item [item ...]", CuckooCommands::mexists)
            .summary("Tests whether each item may be in a cuckoo filter.")
            .complexity("O(N*L) for N items and L layers"),
        read("CF.COUNT key item", CuckooCommands::count)
            .summary("Returns an upper bound on the copies of an item in a cuckoo filter.")
            .complexity("O(1)"),
        write("CF.DEL key item", CuckooCommands::delete)
            .summary("Removes one copy of an item from a cuckoo filter.")
            .complexity("O(L) for L layers, and occasionally a compaction"),
        write("CF.COMPACT key", CuckooCommands::compact)
            .summary("Moves the items of a cuckoo filter to older layers, and drops empty layers.")
            .complexity("O(N*L) for N slots and L layers"),
        read("CF.INFO key", CuckooCommands::info)
            .summary("Returns the parameters and size of a cuckoo filter.")
            .complexity("O(1)")
            .flags(FAST),
        read("CF.SCANDUMP key iterator", CuckooCommands::scanDump)
            .summary("Returns the next chunk of a serialized cuckoo filter.")
            .complexity("O(N) for a chunk of N bytes"),
        write("CF.LOADCHUNK key iterator data", CuckooCommands::loadChunk)
            .summary("Restores a chunk that CF.SCANDUMP returned.")
            .complexity("O(N) for a filter of N bytes")
            .flags(DENYOOM));
  }

  private static Reply reserve(WriteContext context, Arguments arguments) {
    checkArity(arguments.count() % 2 == 1, "cf.reserve");
    long capacity = arguments.integer(2, BAD_CAPACITY);
    int bucketSize = DEFAULT_BUCKET_SIZE;
    int iterations = DEFAULT_ITERATIONS;
    int expansion = DEFAULT_EXPANSION;
    for (int i = 3; i < arguments.count(); i += 2) {
      if (arguments.is(i, "BUCKETSIZE")) {
        bucketSize = option(arguments, i, "BUCKETSIZE", 1, CuckooShape.MAX_BUCKET_SIZE);
      } else if (arguments.is(i, "MAXITERATIONS")) {
        iterations = option(arguments, i, "MAXITERATIONS", 1, CuckooShape.MAX_ITERATIONS);
      } else if (arguments.is(i, "EXPANSION")) {
        expansion = option(arguments, i, "EXPANSION", 0, CuckooShape.MAX_EXPANSION);
      } else {
        throw arguments.syntaxError();
      }
    }
    CuckooShape shape = shape(capacity, bucketSize, iterations, expansion);
    check(context.read(arguments.at(1), CuckooFilter.TYPE) == null, ITEM_EXISTS);
    changed(context, arguments, create(context, shape), "cf.reserve");
    return Reply.OK;
  }

  private static int option(Arguments arguments, int index, String name, int min, int max) {
    long value = arguments.integer(index + 1, new Reply.Error("Couldn't parse " + name));
    if (value < min || value > max) {
      throw new CommandException(name + ": value must be in the range [" + min + ", " + max + "]");
    }
    return (int) value;
  }

  private static CuckooShape shape(long capacity, int bucketSize, int iterations, int expansion) {
    check(capacity >= 2L * bucketSize && capacity <= CuckooShape.MAX_CAPACITY, CAPACITY_RANGE);
    return CuckooShape.forCapacity((int) capacity, bucketSize, iterations, expansion);
  }

  private static CuckooShape defaultShape(long capacity) {
    return shape(capacity, DEFAULT_BUCKET_SIZE, DEFAULT_ITERATIONS, DEFAULT_EXPANSION);
  }

  private static CuckooFilter create(WriteContext context, CuckooShape shape) {
    SketchCommands.reserveTable(context, shape.firstLayerBytes());
    return new CuckooFilter(shape, 0, 0, List.of(new PagedTable((int) shape.firstLayerBytes())));
  }

  private static CuckooFilter open(WriteContext context, Arguments arguments, CuckooShape shape) {
    CuckooFilter filter = context.modify(arguments.at(1), CuckooFilter.TYPE);
    return filter == null ? create(context, shape) : filter;
  }

  private static Reply add(
      WriteContext context, Arguments arguments, boolean ifAbsent, String event) {
    CuckooFilter filter = open(context, arguments, defaultShape(DEFAULT_CAPACITY));
    Result result = insertAll(context, filter, itemsFrom(arguments, 2), ifAbsent).getFirst();
    if (result == Result.NO_ROOM) {
      return filter.layers.size() >= CuckooInsertion.MAX_LAYERS ? TOO_MANY_LAYERS : FULL;
    }
    if (result == Result.INSERTED) {
      changed(context, arguments, filter, event);
    }
    return bool(result == Result.INSERTED);
  }

  private static Reply insert(
      WriteContext context, Arguments arguments, boolean ifAbsent, String event) {
    CuckooShape shape = defaultShape(DEFAULT_CAPACITY);
    boolean creates = true;
    int i = 2;
    for (; !arguments.is(i, "ITEMS"); i++) {
      checkArity(i + 1 < arguments.count(), event);
      if (arguments.is(i, "CAPACITY")) {
        shape = defaultShape(arguments.integer(++i, BAD_CAPACITY));
      } else {
        check(arguments.is(i, "NOCREATE"), UNKNOWN_ARGUMENT);
        creates = false;
      }
    }
    checkArity(i + 1 < arguments.count(), event);
    check(creates || context.exists(arguments.at(1)), NOT_FOUND);
    CuckooFilter filter = open(context, arguments, shape);
    List<Result> results = insertAll(context, filter, itemsFrom(arguments, i + 1), ifAbsent);
    if (results.contains(Result.INSERTED)) {
      changed(context, arguments, filter, event);
    }
    return Reply.array(results.stream().map(result -> element(result, ifAbsent)).toList());
  }

  private static Reply element(Result result, boolean ifAbsent) {
    return switch (result) {
      case INSERTED -> ifAbsent ? Reply.ONE : bool(true);
      case PRESENT -> Reply.ZERO;
      case NO_ROOM -> ifAbsent ? MINUS_ONE : NOT_INSERTED;
    };
  }

  private static List<Result> insertAll(
      WriteContext context, CuckooFilter filter, List<byte[]> items, boolean ifAbsent) {
    Meter meter = context.meter();
    meter.work(SketchCommands.hashSteps(items));
    CuckooInsertion insertion = new CuckooInsertion(filter, meter);
    List<Result> results = new ArrayList<>(items.size());
    try {
      for (byte[] item : items) {
        long hash = CuckooFilter.hash(item);
        meter.work(ifAbsent ? filter.searchSteps() : 0);
        if (ifAbsent && filter.contains(hash)) {
          results.add(Result.PRESENT);
        } else {
          results.add(insertion.insert(hash) ? Result.INSERTED : Result.NO_ROOM);
        }
      }
      if (insertion.hasMetSizeLimit) {
        context.stopIfUndoable(SketchCommands.TOO_LARGE);
      }
    } catch (CommandException rejected) {
      insertion.rollBack();
      throw rejected;
    }
    return results;
  }

  private static Reply exists(ReadContext context, Arguments arguments) {
    return contains(forLookup(context, arguments), arguments.at(2));
  }

  private static Reply mexists(ReadContext context, Arguments arguments) {
    CuckooFilter filter = forLookup(context, arguments);
    return SketchCommands.each(itemsFrom(arguments, 2), item -> contains(filter, item));
  }

  private static Reply contains(@Nullable CuckooFilter filter, byte[] item) {
    return bool(filter != null && filter.contains(CuckooFilter.hash(item)));
  }

  private static Reply count(ReadContext context, Arguments arguments) {
    CuckooFilter filter = forLookup(context, arguments);
    return Reply.integer(filter == null ? 0 : filter.count(CuckooFilter.hash(arguments.at(2))));
  }

  /** As in Redis, a lookup treats a key of another type as missing. */
  private static @Nullable CuckooFilter forLookup(ReadContext context, Arguments arguments) {
    if (context.readAny(arguments.at(1)) instanceof CuckooFilter filter) {
      reserveLookups(context.meter(), filter, itemsFrom(arguments, 2));
      return filter;
    }
    return null;
  }

  private static void reserveLookups(Meter meter, CuckooFilter filter, List<byte[]> items) {
    meter.work(SketchCommands.hashSteps(items) + items.size() * filter.searchSteps());
  }

  private static Reply delete(WriteContext context, Arguments arguments) {
    CuckooFilter filter =
        existing(context.modify(arguments.at(1), CuckooFilter.TYPE), NOTHING_TO_DELETE);
    Meter meter = context.meter();
    reserveLookups(meter, filter, itemsFrom(arguments, 2));
    if (!filter.delete(CuckooFilter.hash(arguments.at(2)))) {
      return bool(false);
    }
    if (filter.layers.size() > 1 && filter.deletions > filter.items / COMPACTION_FRACTION) {
      meter.worked(filter.compact(MAX_AUTOMATIC_COMPACTION_STEPS));
    }
    changed(context, arguments, filter, "cf.del");
    return bool(true);
  }

  private static Reply compact(WriteContext context, Arguments arguments) {
    CuckooFilter filter =
        existing(context.modify(arguments.at(1), CuckooFilter.TYPE), NOTHING_TO_COMPACT);
    filter.reserveCompaction(context.meter());
    filter.compact(Long.MAX_VALUE);
    changed(context, arguments, filter, "cf.compact");
    return Reply.OK;
  }

  private static Reply info(ReadContext context, Arguments arguments) {
    CuckooFilter filter = existing(context.read(arguments.at(1), CuckooFilter.TYPE), NOT_FOUND);
    long layers = filter.layers.size();
    context.meter().worked(layers);
    return new InfoReply()
        .add("Size", filter.tableBytes() + REPORTED_FILTER_BYTES + REPORTED_LAYER_BYTES * layers)
        .add("Number of buckets", filter.shape.buckets())
        .add("Number of filters", layers)
        .add("Number of items inserted", filter.items)
        .add("Number of items deleted", filter.deletions)
        .add("Bucket size", filter.shape.bucketSize())
        .add("Expansion rate", filter.shape.expansion())
        .add("Max iterations", filter.shape.maxIterations())
        .build();
  }

  private static Reply scanDump(ReadContext context, Arguments arguments) {
    return FilterChunks.scanDump(context, arguments, CuckooFilter.TYPE, Reply.NIL);
  }

  private static Reply loadChunk(WriteContext context, Arguments arguments) {
    return FilterChunks.loadChunk(
        context, arguments, CuckooFilter.TYPE, CuckooType::parseHeader, "cf.loadchunk");
  }
}
