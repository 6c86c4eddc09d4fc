package io.flotilla.tidy;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Checks the line length of Markdown pages, so that they can be read in a terminal or a diff
 * without scrolling. Tables and code, which cannot be wrapped, and generated text are exempt.
 */
final class PageWidth {
  private static final Pattern RULE =
      Pattern.compile("\\[\\*\\.md]\\s+max_line_length\\s*=\\s*(\\d+)");

  private final int maxLength;

  /** Creates a check with this maximum number of characters per line. */
  PageWidth(int maxLength) {
    this.maxLength = maxLength;
  }

  /** Reads the limit for Markdown from an {@code .editorconfig}. */
  static PageWidth of(String editorconfig) {
    Matcher rule = RULE.matcher(editorconfig);
    if (!rule.find()) {
      throw new IllegalArgumentException(".editorconfig has no max_line_length for *.md");
    }
    return new PageWidth(Integer.parseInt(rule.group(1)));
  }

  /** Returns one message per overlong line, starting with {@code path:line}. */
  List<String> violations(String path, String text) {
    List<String> violations = new ArrayList<>();
    if (!path.endsWith(".md") || path.startsWith("docs/reference/")) {
      return violations;
    }
    boolean fenced = false;
    boolean generated = false;
    boolean code = false;
    boolean afterBlank = true;
    String[] lines = text.split("\n", -1);
    for (int i = 0; i < lines.length; i++) {
      String line = lines[i];
      if (line.startsWith("```")) {
        fenced = !fenced;
      } else if (line.startsWith("<!--")) {
        generated = line.contains("writes this");
      }
      code = line.startsWith("    ") && (code || afterBlank);
      afterBlank = line.isBlank();
      boolean mayBeLong = fenced || generated || code || line.startsWith("|");
      boolean canBeWrapped = line.strip().indexOf(' ') >= 0;
      if (!mayBeLong && canBeWrapped && line.codePointCount(0, line.length()) > maxLength) {
        violations.add(
            path + ":" + (i + 1) + " is longer than " + maxLength + " characters: wrap it");
      }
    }
    return violations;
  }
}
