package io.flotilla.bench.publish;

import io.flotilla.bench.server.BenchException;
import io.flotilla.testing.GeneratedBlock;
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
    String text = page;
    for (Block block : blocks) {
      String content = block.text().apply(run);
      try {
        text = new GeneratedBlock(path, "bin/bench publish", block.name()).replace(text, content);
      } catch (IllegalArgumentException e) {
        throw new BenchException(String.valueOf(e.getMessage()), e);
      }
    }
    return text;
  }
}
