package io.flotilla.statemachine.modules.cms;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.changed;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.check;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.checkArity;
import static io.flotilla.statemachine.modules.sketch.SketchCommands.existing;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.sketch.InfoReply;
import io.flotilla.statemachine.modules.sketch.PagedTable;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** The CMS commands. */
public final class CountMinCommands {
  /** The command group. */
  public static final CommandGroup GROUP = SketchCommands.group("cms", AclCategory.CMS, specs());

  private static final Reply.Error EXISTS = new Reply.Error("CMS: key already exists");
  private static final Reply.Error MISSING = new Reply.Error("CMS: key does not exist");
  private static final Reply.Error BAD_WIDTH = new Reply.Error("CMS: invalid width");
  private static final Reply.Error BAD_DEPTH = new Reply.Error("CMS: invalid depth");
  private static final Reply.Error BAD_ERROR = new Reply.Error("CMS: invalid overestimation value");
  private static final Reply.Error BAD_PROBABILITY = new Reply.Error("CMS: invalid prob value");
  private static final Reply.Error BAD_NUMBER = new Reply.Error("CMS: Cannot parse number");
  private static final Reply.Error NEGATIVE = new Reply.Error("CMS: Number cannot be negative");
  private static final Reply.Error SATURATED = new Reply.Error("CMS: INCRBY overflow");
  private static final Reply.Error BAD_KEY_COUNT = new Reply.Error("CMS: invalid numkeys");
  private static final Reply.Error WRONG_KEY_COUNT = new Reply.Error("CMS: wrong number of keys");
  private static final Reply.Error WRONG_WEIGHT_COUNT =
      new Reply.Error("CMS: wrong number of keys/weights");
  private static final Reply.Error BAD_WEIGHT = new Reply.Error("CMS: invalid weight value");
  private static final Reply.Error OTHER_DIMENSIONS =
      new Reply.Error("CMS: width/depth is not equal");
  private static final Reply.Error MERGE_OVERFLOW = new Reply.Error("CMS: MERGE overflow");

  private CountMinCommands() {}

  private static List<CommandSpec> specs() {
    return List.of(
        write("CMS.INITBYDIM key width depth", CountMinCommands::initByDimensions)
            .summary("Creates an empty count-min sketch with these dimensions.")
            .complexity("O(N) for N counters")
            .flags(DENYOOM, FAST)
            .scansValue(),
        write("CMS.INITBYPROB key error probability", CountMinCommands::initByProbability)
            .summary("Creates an empty count-min sketch with this accuracy.")
            .complexity("O(N) for N counters")
            .flags(DENYOOM, FAST)
            .scansValue(),
        write("CMS.INCRBY key item increment [item increment ...]", CountMinCommands::incrementBy)
            .summary("Increases the counts of items in a count-min sketch.")
            .complexity("O(N*D) for N items and a depth of D")
            .flags(DENYOOM),
        read("CMS.QUERY key item [item ...]", CountMinCommands::query)
            .summary("Returns upper bounds on the counts of items in a count-min sketch.")
            .complexity("O(N*D) for N items and a depth of D"),
        write(
                "CMS.MERGE destination numkeys source [source ...] [WEIGHTS weight [weight ...]]",
                CountMinCommands::merge)
            .summary("Replaces a count-min sketch with the weighted sum of several.")
            .complexity("O(N*K) for N counters and K sources")
            .flags(DENYOOM)
            .keys(
                KeySpec.at(1, KeyFlag.RW, KeyFlag.UPDATE),
                KeySpec.numbered(2, KeyFlag.RO, KeyFlag.ACCESS)),
        read("CMS.INFO key", CountMinCommands::info)
            .summary("Returns the dimensions and total count of a count-min sketch.")
            .complexity("O(1)")
            .flags(FAST));
  }

  private static Reply initByDimensions(WriteContext context, Arguments arguments) {
    long width = arguments.integer(2, 1, Long.MAX_VALUE, BAD_WIDTH);
    long depth = arguments.integer(3, 1, Long.MAX_VALUE, BAD_DEPTH);
    return create(context, arguments, width, depth, "cms.initbydim");
  }

  private static Reply initByProbability(WriteContext context, Arguments arguments) {
    double error = arguments.floating(2, BAD_ERROR);
    check(error > 0 && error < 1, BAD_ERROR);
    double probability = arguments.floating(3, BAD_PROBABILITY);
    check(probability > 0 && probability < 1, BAD_PROBABILITY);
    // ⌈−log₂ probability⌉, without the rounding error of a logarithm
    int depth = 1;
    while (Math.scalb(probability, depth) < 1) {
      depth++;
    }
    return create(context, arguments, (long) Math.ceil(2 / error), depth, "cms.initbyprob");
  }

  private static Reply create(
      WriteContext context, Arguments arguments, long width, long depth, String event) {
    check(!context.exists(arguments.at(1)), EXISTS);
    long bytes = CountMinSketch.bytesFor(width, depth);
    SketchCommands.reserveTable(context, bytes);
    PagedTable counters = new PagedTable((int) bytes);
    changed(context, arguments, new CountMinSketch((int) width, (int) depth, 0, counters), event);
    return Reply.OK;
  }

  private static Reply incrementBy(WriteContext context, Arguments arguments) {
    checkArity(arguments.count() % 2 == 0, "cms.incrby");
    CountMinSketch sketch = existing(context.modify(arguments.at(1), CountMinSketch.TYPE), MISSING);
    long[] increments = new long[arguments.count() / 2 - 1];
    List<byte[]> items = new ArrayList<>(increments.length);
    for (int i = 0; i < increments.length; i++) {
      items.add(arguments.at(2 + 2 * i));
      increments[i] = arguments.integer(3 + 2 * i, BAD_NUMBER);
      check(increments[i] >= 0, NEGATIVE);
    }
    context.meter().work(Meter.product(SketchCommands.hashSteps(items), sketch.depth));
    List<Reply> replies = new ArrayList<>(increments.length);
    for (int i = 0; i < increments.length; i++) {
      long count = sketch.increment(items.get(i), increments[i]);
      replies.add(count == CountMinSketch.MAX_COUNTER ? SATURATED : Reply.integer(count));
    }
    changed(context, arguments, sketch, "cms.incrby");
    return Reply.array(replies);
  }

  private static Reply query(ReadContext context, Arguments arguments) {
    CountMinSketch sketch = existing(context.read(arguments.at(1), CountMinSketch.TYPE), MISSING);
    List<byte[]> items = SketchCommands.itemsFrom(arguments, 2);
    context.meter().work(Meter.product(SketchCommands.hashSteps(items), sketch.depth));
    return SketchCommands.each(items, item -> Reply.integer(sketch.query(item)));
  }

  private static Reply merge(WriteContext context, Arguments arguments) {
    CountMinSketch destination =
        existing(context.modify(arguments.at(1), CountMinSketch.TYPE), MISSING);
    int count = (int) arguments.integer(2, 1, Integer.MAX_VALUE, BAD_KEY_COUNT);
    check(count <= arguments.count() - 3, WRONG_KEY_COUNT);
    int end = 3 + count;
    boolean weighted = arguments.is(end, "WEIGHTS");
    check(weighted || end == arguments.count(), WRONG_KEY_COUNT);
    check(!weighted || arguments.count() - end - 1 == count, WRONG_WEIGHT_COUNT);
    List<CountMinSketch.Weighted> sources = new ArrayList<>(count);
    for (int i = 0; i < count; i++) {
      long weight = weighted ? arguments.integer(end + 1 + i, BAD_WEIGHT) : 1;
      CountMinSketch source =
          existing(context.read(arguments.at(3 + i), CountMinSketch.TYPE), MISSING);
      check(
          source.width == destination.width && source.depth == destination.depth, OTHER_DIMENSIONS);
      sources.add(new CountMinSketch.Weighted(source, weight));
    }
    context.meter().work(Meter.product((long) destination.width * destination.depth, count));
    check(destination.setToSum(sources), MERGE_OVERFLOW);
    changed(context, arguments, destination, "cms.merge");
    return Reply.OK;
  }

  private static Reply info(ReadContext context, Arguments arguments) {
    CountMinSketch sketch = existing(context.read(arguments.at(1), CountMinSketch.TYPE), MISSING);
    return new InfoReply()
        .add("width", sketch.width)
        .add("depth", sketch.depth)
        .add("count", sketch.total())
        .build();
  }
}
