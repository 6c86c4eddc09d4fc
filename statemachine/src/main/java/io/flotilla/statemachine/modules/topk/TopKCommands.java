package io.flotilla.statemachine.modules.topk;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.changed;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.check;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.checkArity;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.existing;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.itemsFrom;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.sketch.InfoReply;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.Sketch;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The TOPK commands. */
public final class TopKCommands {
  /** The command group. */
  public static final CommandGroup GROUP = SketchCommands.group("topk", AclCategory.TOPK, specs());

  private static final int DEFAULT_WIDTH = 8;
  private static final int DEFAULT_DEPTH = 7;
  private static final double DEFAULT_DECAY = 0.9;
  private static final int MAX_INCREMENT = 100_000;

  /** The steps for computing a bucket's probability of decay. */
  private static final int POWER_STEPS = 8;

  /** The comparisons for sorting one of at most {@link TopK#MAX_K} entries. */
  private static final int SORT_COMPARISONS = 20;

  private static final Reply.Error EXISTS = new Reply.Error("TopK: key already exists");
  private static final Reply.Error MISSING = new Reply.Error("TopK: key does not exist");
  private static final Reply.Error BAD_K = new Reply.Error("TopK: invalid k");
  private static final Reply.Error BAD_WIDTH = new Reply.Error("TopK: invalid width");
  private static final Reply.Error BAD_DEPTH = new Reply.Error("TopK: invalid depth");
  private static final Reply.Error BAD_DECAY =
      new Reply.Error("TopK: invalid decay value. must be '<= 1' & '> 0'");
  private static final Reply.Error BAD_LIST_OPTION = new Reply.Error("WITHCOUNT keyword expected");

  /** Redis's text has these spaces. */
  private static final Reply.Error BAD_INCREMENT =
      new Reply.Error(
          "TopK: increment must be an integer greater or equal to 0"
              + " ".repeat(28)
              + "and smaller or equal to 100,000");

  private TopKCommands() {}

  private static List<CommandSpec> specs() {
    return List.of(
        write("TOPK.RESERVE key topk [width depth decay]", TopKCommands::reserve)
            .summary("Creates an empty Top-K sketch.")
            .complexity("O(N+K) for N buckets and K top items")
            .flags(DENYOOM, FAST)
            .scansValue(),
        write("TOPK.ADD key item [item ...]", TopKCommands::add)
            .summary("Counts items in a Top-K sketch, and returns the items that they displace.")
            .complexity("O(N*(D+K)) for N items, a depth of D and K top items")
            .flags(DENYOOM),
        write("TOPK.INCRBY key item increment [item increment ...]", TopKCommands::incrementBy)
            .summary("Counts items several times, and returns the items that they displace.")
            .complexity("O(N*(D*I+K)) for N items, a depth of D, increments of I and K top items")
            .flags(DENYOOM),
        read("TOPK.QUERY key item [item ...]", TopKCommands::query)
            .summary("Tests whether each item is among the top items of a sketch.")
            .complexity("O(N*K) for N items and K top items"),
        read("TOPK.COUNT key item [item ...]", TopKCommands::count)
            .summary("Returns the estimated counts of items in a Top-K sketch.")
            .complexity("O(N*D) for N items and a depth of D"),
        read("TOPK.LIST key [WITHCOUNT]", TopKCommands::list)
            .summary("Returns the top items of a sketch, the most frequent first.")
            .complexity("O(K*log(K)) for K top items"),
        read("TOPK.INFO key", TopKCommands::info)
            .summary("Returns the parameters of a Top-K sketch.")
            .complexity("O(1)")
            .flags(FAST));
  }

  private static Reply reserve(WriteContext context, Arguments arguments) {
    boolean defaults = arguments.count() == 3;
    checkArity(defaults || arguments.count() == 6, "topk.reserve");
    check(!context.exists(arguments.at(1)), EXISTS);
    int k = (int) arguments.integer(2, 1, TopK.MAX_K, BAD_K);
    long width = defaults ? DEFAULT_WIDTH : arguments.integer(3, 1, Long.MAX_VALUE, BAD_WIDTH);
    long depth = defaults ? DEFAULT_DEPTH : arguments.integer(4, 1, Long.MAX_VALUE, BAD_DEPTH);
    double decay = defaults ? DEFAULT_DECAY : arguments.floating(5, BAD_DECAY);
    check(decay > 0 && decay <= 1, BAD_DECAY);
    long bytes = TopK.bytesFor(width, depth);
    SketchCommands.checkSize(TopK.limitedBytes(bytes, k, 0));
    context.meter().store(Sketch.layerFootprint(bytes) + ItemHeap.emptyFootprint(k));
    TopK sketch =
        new TopK((int) width, (int) depth, decay, new PagedTable((int) bytes), ItemHeap.empty(k));
    changed(context, arguments, sketch, "topk.reserve");
    return Reply.OK;
  }

  private static Reply add(WriteContext context, Arguments arguments) {
    TopK sketch = existing(context.modify(arguments.at(1), TopK.TYPE), MISSING);
    List<byte[]> items = itemsFrom(arguments, 2);
    int[] increments = new int[items.size()];
    Arrays.fill(increments, 1);
    List<Reply> replies = addAll(context, sketch, items, increments);
    changed(context, arguments, sketch, "topk.add");
    return Reply.array(replies);
  }

  /** As in Redis, an invalid increment ends the command, and its error is the last element. */
  private static Reply incrementBy(WriteContext context, Arguments arguments) {
    checkArity(arguments.count() % 2 == 0, "topk.incrby");
    TopK sketch = existing(context.modify(arguments.at(1), TopK.TYPE), MISSING);
    int[] increments = new int[arguments.count() / 2 - 1];
    List<byte[]> items = new ArrayList<>();
    for (int i = 0; i < increments.length; i++) {
      byte[] text = arguments.at(3 + 2 * i);
      long increment = Integers.isStrict(text) ? Integers.parseStrict(text) : -1;
      if (increment < 0 || increment > MAX_INCREMENT) {
        break;
      }
      items.add(arguments.at(2 + 2 * i));
      increments[i] = (int) increment;
    }
    List<Reply> replies = addAll(context, sketch, items, increments);
    if (!items.isEmpty()) {
      changed(context, arguments, sketch, "topk.incrby");
    }
    if (items.size() < increments.length) {
      replies.add(BAD_INCREMENT);
    }
    return Reply.array(replies);
  }

  private static List<Reply> addAll(
      WriteContext context, TopK sketch, List<byte[]> items, int[] increments) {
    reserveAdding(context.meter(), sketch, items, increments);
    List<Reply> replies = new ArrayList<>(items.size());
    for (int i = 0; i < items.size(); i++) {
      byte[] displaced = sketch.add(items.get(i), increments[i], context.random());
      replies.add(displaced == null ? Reply.NIL : Reply.bulk(displaced));
    }
    return replies;
  }

  private static void reserveAdding(
      Meter meter, TopK sketch, List<byte[]> items, int[] increments) {
    if (items.isEmpty()) {
      return;
    }
    ItemHeap heap = sketch.heap;
    long rowSteps = SketchCommands.hashSteps(items);
    long newBytes = 0;
    for (int i = 0; i < items.size(); i++) {
      rowSteps += POWER_STEPS + increments[i];
      newBytes += items.get(i).length;
    }
    meter.work(Meter.product(rowSteps, sketch.depth + 1L));
    for (byte[] item : items) {
      meter.work(heap.searchSteps(item.length, newBytes));
    }
    long bytes = TopK.limitedBytes(sketch.tableBytes(), heap.size(), heap.itemBytes() + newBytes);
    SketchCommands.checkSize(bytes);
    // Each item can displace a stored one into the reply.
    meter.checkDestination(Math.min(heap.itemBytes(), (long) items.size() * heap.longestItem()));
  }

  private static Reply query(ReadContext context, Arguments arguments) {
    TopK sketch = existing(context.read(arguments.at(1), TopK.TYPE), MISSING);
    List<byte[]> items = itemsFrom(arguments, 2);
    context.meter().work(SketchCommands.hashSteps(items));
    items.forEach(item -> context.meter().work(sketch.heap.searchSteps(item.length, 0)));
    return SketchCommands.each(items, item -> SketchCommands.bool(sketch.isTop(item)));
  }

  private static Reply count(ReadContext context, Arguments arguments) {
    TopK sketch = existing(context.read(arguments.at(1), TopK.TYPE), MISSING);
    List<byte[]> items = itemsFrom(arguments, 2);
    context.meter().work(Meter.product(SketchCommands.hashSteps(items), sketch.depth + 1L));
    return SketchCommands.each(items, item -> Reply.integer(sketch.count(item)));
  }

  private static Reply list(ReadContext context, Arguments arguments) {
    checkArity(arguments.count() <= 3, "topk.list");
    boolean withCounts = arguments.count() == 3;
    check(!withCounts || arguments.is(2, "WITHCOUNT"), BAD_LIST_OPTION);
    ItemHeap heap = existing(context.read(arguments.at(1), TopK.TYPE), MISSING).heap;
    Meter meter = context.meter();
    meter.work(SORT_COMPARISONS * (heap.size() + heap.itemBytes() / Meter.BYTES_PER_STEP));
    meter.reply((withCounts ? 2L : 1L) * heap.size(), heap.itemBytes());
    List<Reply> replies = new ArrayList<>();
    for (ItemHeap.Entry entry : heap.ranked()) {
      replies.add(Reply.bulk(entry.item()));
      if (withCounts) {
        replies.add(Reply.integer(entry.count()));
      }
    }
    return Reply.array(replies);
  }

  private static Reply info(ReadContext context, Arguments arguments) {
    TopK sketch = existing(context.read(arguments.at(1), TopK.TYPE), MISSING);
    return new InfoReply()
        .add("k", sketch.heap.size())
        .add("width", sketch.width)
        .add("depth", sketch.depth)
        .add("decay", new Reply.Double(sketch.decay))
        .build();
  }
}
