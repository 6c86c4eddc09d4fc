package io.flotilla.testing;

/**
 * A generated part of a Markdown page, between two marker comments.
 *
 * @param page the page's path from the repository's root
 * @param writer the command or test that generates the block
 * @param name the block's name in its markers
 */
public record GeneratedBlock(String page, String writer, String name) {
  /**
   * Returns the page's text with this block's content replaced.
   *
   * @throws IllegalArgumentException if the text lacks the markers
   */
  public String replace(String text, String content) {
    String begin = "<!-- " + writer + " writes this: " + name + " -->";
    String end = "<!-- end of " + name + " -->";
    int from = text.indexOf(begin);
    int to = text.indexOf(end);
    if (from < 0 || to < from) {
      throw new IllegalArgumentException(page + " must contain " + begin + " followed by " + end);
    }
    return text.substring(0, from + begin.length()) + "\n\n" + content + "\n" + text.substring(to);
  }
}
