package io.flotilla.statemachine.modules.bloom;

import static io.flotilla.statemachine.modules.sketch.SketchCommands.check;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.modules.sketch.SketchCommands;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;

/** The parameters of a Bloom filter that a command may create, initially Redis's defaults. */
final class BloomOptions {
  private static final long MAX_CAPACITY = 1 << 30;
  private static final long MAX_EXPANSION = 32_768;

  /** A higher error rate is replaced by this one. */
  private static final double MAX_ERROR = 0.25;

  private static final Reply.Error BAD_ERROR = new Reply.Error("ERR bad error rate");
  private static final Reply.Error ERROR_RANGE =
      new Reply.Error("ERR error rate must be in the range (0.000000, 1.000000)");
  private static final Reply.Error BAD_CAPACITY = new Reply.Error("ERR bad capacity");
  private static final Reply.Error CAPACITY_RANGE =
      new Reply.Error("ERR capacity must be in the range [1, " + MAX_CAPACITY + "]");
  private static final Reply.Error BAD_EXPANSION = new Reply.Error("ERR bad expansion");
  private static final Reply.Error EXPANSION_RANGE =
      new Reply.Error("ERR expansion must be in the range [0, " + MAX_EXPANSION + "]");
  private static final Reply.Error CANNOT_EXPAND =
      new Reply.Error("Nonscaling filters cannot expand");

  private double error = 0.01;
  private long capacity = 100;
  private long expansion = 2;
  private boolean hasExpansion;
  private boolean nonScaling;

  void parseError(Arguments arguments, int index) {
    double rate = arguments.floating(index, BAD_ERROR);
    check(rate / 2 > 0 && rate < 1, ERROR_RANGE);
    error = Math.min(rate, MAX_ERROR);
  }

  void parseCapacity(Arguments arguments, int index) {
    capacity = arguments.integer(index, BAD_CAPACITY);
    check(capacity >= 1 && capacity <= MAX_CAPACITY, CAPACITY_RANGE);
  }

  /** Parses the expansion, of which 0 means the same as NONSCALING. */
  void parseExpansion(Arguments arguments, int index) {
    expansion = arguments.integer(index, BAD_EXPANSION);
    check(expansion >= 0 && expansion <= MAX_EXPANSION, EXPANSION_RANGE);
    hasExpansion = expansion > 0;
  }

  void nonScaling() {
    nonScaling = true;
  }

  /** Rejects NONSCALING together with an expansion, which only BF.INSERT tolerates. */
  void checkConsistent() {
    check(!(nonScaling && hasExpansion), CANNOT_EXPAND);
  }

  /** Reserves and creates an empty filter. */
  BloomFilter create(WriteContext context) {
    boolean scaling = !nonScaling && expansion > 0;
    LayerShape shape = LayerShape.optimal(capacity, scaling ? error / 2 : error);
    SketchCommands.reserveTable(context, shape.bytes());
    return new BloomFilter(scaling, expansion, 0, List.of(new BloomLayer(shape, 0)));
  }
}
