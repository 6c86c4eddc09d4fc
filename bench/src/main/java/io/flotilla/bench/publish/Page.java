package io.flotilla.bench.publish;

import io.flotilla.bench.server.BenchException;
import java.util.List;
import java.util.function.Function;

/**
 * A Markdown page with generated blocks, each between two marker comments.
 *
 * @param path the page's path from the repository's root
 */
record Page(String path, List<Block> blocks) {
  /** A block's name in its markers, and the function that generates its text. */
  record Block(String name, Function<Run, String> text) {}

  /** Returns the page with all blocks regenerated. */
  String render(String page, Run run) {
    StringBuilder text = new StringBuilder(page);
    for (Block block : blocks) {
      String begin = "<!-- bin/bench publish writes this: " + block.name() + " -->";
      String end = "<!-- end of " + block.name() + " -->";
      int from = text.indexOf(begin);
      int to = text.indexOf(end);
      if (from < 0 || to < from) {
        throw new BenchException(path + " must contain " + begin + " followed by " + end);
      }
      text.replace(from + begin.length(), to, "\n\n" + block.text().apply(run) + "\n");
    }
    return text.toString();
  }
}
