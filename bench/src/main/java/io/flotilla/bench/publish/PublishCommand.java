package io.flotilla.bench.publish;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RedisPrograms;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;
import tools.jackson.core.JacksonException;

/** Copies a run's JSON file into the source tree and regenerates the pages that show it. */
@Command(
    name = "publish",
    description = "Write the results of `bin/bench all` to the performance page and the README.")
public final class PublishCommand implements Callable<Integer> {
  /** The published run, relative to the repository's root. */
  static final String PUBLISHED = "bench/performance.json";

  /** The benchmarks that are not part of {@code bin/bench all}, and their pages. */
  static final Map<String, List<Page>> SEPARATE =
      Map.of(
          "applications",
          Tables.APPLICATIONS,
          "everyday",
          EverydayTables.PAGES,
          "restore",
          List.of(RestoreTable.PAGE),
          "search",
          List.of(SearchTable.page("search")),
          "search-large",
          List.of(SearchTable.page("search-large")));

  @Parameters(
      paramLabel = "FILE",
      description =
          "The JSON file of `bin/bench all`, `applications`, `everyday`, `search` or `restore --against`, relative to the repository's root.")
  private Path file = Path.of(PUBLISHED);

  PublishCommand() {}

  /** Relies on bin/bench running in the root of the source tree. */
  @Override
  public Integer call() {
    publish(file, Path.of(""));
    System.out.println("Published " + file + " and updated the pages generated from it.");
    return 0;
  }

  /** Renders all pages before it writes any file, so that an incomplete run changes nothing. */
  static void publish(Path file, Path root) {
    try {
      String json = Files.readString(file);
      Run run = Run.parse(json);
      var unused = RedisPrograms.publishableVersion(run.machine("redis"));
      Map<String, String> files = render(run, root);
      files.put(fileOf(run.benchmark()), json);
      for (Map.Entry<String, String> each : files.entrySet()) {
        Path path = root.resolve(each.getKey()).toAbsolutePath();
        Files.createDirectories(path.resolveSibling(""));
        Files.writeString(path, each.getValue());
      }
    } catch (IOException | JacksonException e) {
      throw new BenchException("cannot publish " + file + ": " + e, e);
    }
  }

  static String fileOf(String benchmark) {
    return SEPARATE.containsKey(benchmark) ? "bench/" + benchmark + ".json" : PUBLISHED;
  }

  /** Returns the new run if it is one of this benchmark, and otherwise the published one. */
  private static Run latest(String benchmark, Run run, Path root) throws IOException {
    String file = fileOf(benchmark);
    return file.equals(fileOf(run.benchmark()))
        ? run
        : Run.parse(Files.readString(root.resolve(file)));
  }

  /** Returns the text of each page and chart, by its path from the repository's root. */
  static Map<String, String> render(Run run, Path root) throws IOException {
    Map<String, String> files = new LinkedHashMap<>();
    List<Page> separate = SEPARATE.get(run.benchmark());
    List<Page> pages = new ArrayList<>(separate != null ? separate : Tables.PAGES);
    pages.add(
        new Headlines(
                latest("all", run, root),
                latest("everyday", run, root),
                latest("applications", run, root))
            .page());
    for (Page page : pages) {
      files.put(page.path(), page.render(Files.readString(root.resolve(page.path())), run));
    }
    if (separate != null) {
      return files;
    }
    files.put("docs/charts/latency.svg", Charts.latency(run).toSvg());
    files.put("docs/charts/dataset.svg", Charts.dataset(run).toSvg());
    files.put("docs/charts/nodes.svg", Charts.nodes(run).toSvg());
    return files;
  }
}
