package io.flotilla.statemachine.modules.tdigest;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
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
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The TDIGEST commands that change a digest, and the group of all of them. */
public final class TDigestCommands {
  /** The command group. */
  public static final CommandGroup GROUP =
      SketchCommands.group(
          "tdigest",
          AclCategory.TDIGEST,
          Stream.concat(specs().stream(), TDigestQueries.specs().stream()).toList());

  static final Reply.Error MISSING = error("key does not exist");

  private static final Reply.Error EXISTS = error("key already exists");
  private static final Reply.Error BAD_KEYWORD = error("wrong keyword");
  private static final Reply.Error BAD_COMPRESSION = error("error parsing compression parameter");
  private static final Reply.Error LOW_COMPRESSION =
      error("compression parameter needs to be a positive integer");
  private static final Reply.Error HIGH_COMPRESSION =
      error("compression parameter needs to be at most " + TDigest.MAX_COMPRESSION);
  private static final Reply.Error BAD_VALUE = error("error parsing val parameter");
  private static final Reply.Error INFINITE = error("val parameter needs to be a finite number");
  private static final Reply.Error BAD_KEY_COUNT = error("error parsing numkeys");
  private static final Reply.Error LOW_KEY_COUNT = error("numkeys needs to be a positive integer");
  private static final Reply.Error OVERFLOW = error("overflow detected");

  private static final int DEFAULT_COMPRESSION = 100;

  /** The steps for sorting and merging one slot. */
  private static final int SLOT_STEPS = 12;

  /** The memory for one slot in all the working copies that exist at the same time. */
  private static final int SLOT_SCRATCH_BYTES = 3 * TDigest.SLOT_BYTES;

  private TDigestCommands() {}

  static Reply.Error error(String text) {
    return new Reply.Error("ERR T-Digest: " + text);
  }

  private static List<CommandSpec> specs() {
    return List.of(
        write("TDIGEST.CREATE key [COMPRESSION compression]", TDigestCommands::create)
            .summary("Creates an empty t-digest.")
            .complexity("O(C) for a compression of C")
            .flags(DENYOOM, FAST)
            .scansValue(),
        write("TDIGEST.ADD key value [value ...]", TDigestCommands::add)
            .summary("Adds observations to a t-digest.")
            .complexity("O(N*log(C)) amortized, for N values and a compression of C")
            .flags(DENYOOM),
        write("TDIGEST.RESET key", TDigestCommands::reset)
            .summary("Removes all observations from a t-digest.")
            .complexity("O(1)")
            .flags(DENYOOM, FAST),
        write(
                "TDIGEST.MERGE destination numkeys source [source ...] [COMPRESSION compression]"
                    + " [OVERRIDE]",
                TDigestCommands::merge)
            .summary("Adds the observations of several t-digests to one.")
            .complexity("O(K*C*log(C)) for K sources with a compression of C")
            .flags(DENYOOM)
            .keys(
                KeySpec.at(1, KeyFlag.RW, KeyFlag.UPDATE),
                KeySpec.numbered(2, KeyFlag.RO, KeyFlag.ACCESS)));
  }

  /** Reserves the work and memory for compressing this many slots once. */
  static void reserveCompression(Meter meter, long slots) {
    meter.work(slots * SLOT_STEPS);
    meter.scratch(slots * SLOT_SCRATCH_BYTES);
  }

  private static Reply create(WriteContext context, Arguments arguments) {
    checkArity(arguments.count() == 2 || arguments.count() == 4, "tdigest.create");
    check(context.read(arguments.at(1), TDigest.TYPE) == null, EXISTS);
    int compression = DEFAULT_COMPRESSION;
    if (arguments.count() == 4) {
      check(arguments.is(2, "COMPRESSION"), BAD_KEYWORD);
      compression = compression(arguments, 3);
    }
    reserveDigest(context, compression);
    changed(context, arguments, new TDigest(compression), "tdigest.create");
    return Reply.OK;
  }

  private static int compression(Arguments arguments, int index) {
    long compression = arguments.integer(index, BAD_COMPRESSION);
    check(compression > 0, LOW_COMPRESSION);
    check(compression <= TDigest.MAX_COMPRESSION, HIGH_COMPRESSION);
    return (int) compression;
  }

  private static void reserveDigest(WriteContext context, int compression) {
    SketchCommands.reserveTable(context, (long) TDigest.slotsFor(compression) * TDigest.SLOT_BYTES);
  }

  private static Reply add(WriteContext context, Arguments arguments) {
    TDigest digest = existing(context.modify(arguments.at(1), TDigest.TYPE), MISSING);
    double[] values = new double[arguments.count() - 2];
    for (int i = 0; i < values.length; i++) {
      values[i] = arguments.floating(2 + i, BAD_VALUE);
      check(Double.isFinite(values[i]), INFINITE);
    }
    check(values.length <= TDigest.MAX_WEIGHT - digest.observations(), OVERFLOW);
    int slots = digest.slots();
    int excess = values.length - (slots - digest.usedSlots());
    if (excess > 0) {
      long compressions = Math.ceilDiv(excess, slots - TDigest.maxCentroids(digest.compression));
      reserveCompression(context.meter(), slots);
      context.meter().work((compressions - 1) * slots * SLOT_STEPS);
    }
    for (double value : values) {
      digest.add(value);
    }
    changed(context, arguments, digest, "tdigest.add");
    return Reply.OK;
  }

  private static Reply reset(WriteContext context, Arguments arguments) {
    TDigest digest = existing(context.modify(arguments.at(1), TDigest.TYPE), MISSING);
    digest.reset();
    changed(context, arguments, digest, "tdigest.reset");
    return Reply.OK;
  }

  private static Reply merge(WriteContext context, Arguments arguments) {
    final TDigest old = context.modify(arguments.at(1), TDigest.TYPE);
    long count = arguments.integer(2, BAD_KEY_COUNT);
    check(count > 0, LOW_KEY_COUNT);
    checkArity(count <= arguments.count() - 3, "tdigest.merge");
    int end = 3 + (int) count;
    int compression = 0;
    boolean overrides = false;
    for (int i = end; i < arguments.count(); i++) {
      if (arguments.is(i, "COMPRESSION")) {
        checkArity(i + 1 < arguments.count(), "tdigest.merge");
        compression = compression(arguments, ++i);
      } else {
        check(arguments.is(i, "OVERRIDE"), BAD_KEYWORD);
        overrides = true;
      }
    }
    List<TDigest> sources = new ArrayList<>();
    int defaultCompression = 0;
    for (int i = 3; i < end; i++) {
      sources.add(existing(context.read(arguments.at(i), TDigest.TYPE), MISSING));
      defaultCompression = Math.max(defaultCompression, sources.getLast().compression);
    }
    if (old != null && !overrides) {
      sources.add(old);
      defaultCompression = old.compression;
    }
    TDigest result = union(context, sources, compression > 0 ? compression : defaultCompression);
    changed(context, arguments, result, "tdigest.merge");
    return Reply.OK;
  }

  private static TDigest union(WriteContext context, List<TDigest> sources, int compression) {
    int slots = TDigest.slotsFor(compression);
    long weight = 0;
    long usedSlots = 0;
    long mostSlots = 0;
    for (TDigest source : sources) {
      weight += source.observations();
      check(weight <= TDigest.MAX_WEIGHT, OVERFLOW);
      long touched = Math.min(usedSlots, slots) + source.usedSlots();
      context.meter().work((touched + source.usedSlots()) * SLOT_STEPS / 2);
      mostSlots = Math.max(mostSlots, touched);
      usedSlots += source.usedSlots();
    }
    reserveCompression(context.meter(), mostSlots);
    reserveDigest(context, compression);

    TDigest result = new TDigest(compression);
    Centroids all = Centroids.EMPTY;
    for (TDigest source : sources) {
      all = all.union(source.centroids());
      if (all.size() > slots) {
        all = all.compressed(compression, TDigest.maxCentroids(compression));
        result.compressions++;
      }
      result.min = Math.min(result.min, source.min);
      result.max = Math.max(result.max, source.max);
    }
    result.setCentroids(all.compressed(compression, TDigest.maxCentroids(compression)));
    result.compressions++;
    return result;
  }
}
