package io.flotilla.bench;

import io.flotilla.bench.load.GrowingStructure;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Finds the slowest single command while each data structure grows and shrinks. Runs in process.
 */
@Command(
    name = "longest",
    description =
        "Find the slowest O(1) or O(log N) command while a data structure grows and shrinks.")
final class LongestCommandBenchmark implements Callable<Integer> {
  @Mixin private Options options = new Options();

  @Override
  public Integer call() {
    Report report = new Report("longest", options.flags());
    List<List<String>> table = new ArrayList<>();
    table.add(List.of("structure", "elements", "longest ms", "command"));
    int elements = options.quick() ? 100_000 : 1_000_000;
    for (GrowingStructure structure : GrowingStructure.all(elements)) {
      GrowingStructure.Costliest longest = structure.costliest(options.rounds(), System::nanoTime);
      double millis = longest.cost() / 1e6;
      table.add(
          List.of(
              structure.name(),
              Integer.toString(elements),
              String.format(Locale.ROOT, "%.2f", millis),
              longest.command()));
      report
          .row()
          .put("structure", structure.name())
          .put("elements", elements)
          .put("longest_millis", millis);
    }
    Report.print(table);
    report.write(options.results());
    return 0;
  }
}
