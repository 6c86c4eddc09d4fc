package io.flotilla.tidy;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Checks that references in comments and Markdown pages resolve: pages, headings, files,
 * directories, decisions, sections of pages and, in pages, class names. Broken references mislead
 * readers and would otherwise go unnoticed.
 */
final class Citations {
  /** Top-level directories. Text that starts with one of them is treated as a path. */
  private static final String TOP =
      "(?:docs|bin|bench|deploy|proto|node|statemachine|cli|chaos-tests)";

  /** A path from the repository root, or a page name; excludes paths with placeholders. */
  private static final Pattern PATH =
      Pattern.compile(
          "(?<![\\w./$}:-])(" + TOP + "/\\w[\\w./-]*|[\\w./-]*\\b[\\w-]+\\.md)\\b(?![*<{…])");

  private static final Pattern LINK = Pattern.compile("]\\(([^)#\\s]*)(?:#([^)\\s]*))?\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");
  private static final Pattern SECTION = Pattern.compile("\\b(docs/[\\w/-]+\\.md)#([\\w-]+)");
  private static final Pattern DECISION = Pattern.compile("\\b[Dd]ecision[\\s*#/]+(\\d{4})\\b");

  /** In a page, a capitalized word formatted as code is a class name. */
  private static final Pattern CLASS = Pattern.compile("`([A-Z][a-z][A-Za-z0-9]*)`");

  private static final Pattern DECLARED =
      Pattern.compile("\\b(?:class|record|interface|enum)\\s+([A-Z]\\w+)");

  /** In a page, a file name formatted as code. Other extensions often refer to users' files. */
  private static final Pattern FILE =
      Pattern.compile("`([\\w./-]+\\.(?:txt|json|tcl|sh|proto|xml|java))`");

  /** External classes that pages mention, from the JDK, Ratis and phpredis. */
  private static final Set<String> EXTERNAL_CLASSES =
      Set.of("HashMap", "StrictMath", "NotLeaderException", "RedisCluster");

  /** Output directories, which may be missing. */
  private static final Set<String> GENERATED_PATHS = Set.of("bench/results");

  private final Map<String, String> texts;
  private final Set<String> paths = new TreeSet<>(GENERATED_PATHS);
  private final Set<String> classes = new TreeSet<>(EXTERNAL_CLASSES);

  /**
   * @param texts the text of each file by its path, relative to the repository's root
   */
  Citations(Map<String, String> texts) {
    this.texts = texts;
    texts.forEach((path, text) -> {
      paths.add(path);
      for (int end = path.lastIndexOf('/'); end > 0; end = path.lastIndexOf('/', end - 1)) {
        paths.add(path.substring(0, end));
      }
      if (path.endsWith(".java")) {
        DECLARED.matcher(text).results().forEach(found -> classes.add(found.group(1)));
      }
    });
  }

  /** Returns one line per broken reference, starting with {@code path:line}. */
  List<String> violations() {
    List<String> violations = new ArrayList<>();
    texts.forEach((path, text) -> violations.addAll(violations(path, text)));
    return violations;
  }

  private List<String> violations(String path, String text) {
    List<String> violations = new ArrayList<>();
    String prose = path.endsWith(".md") ? text : comments(path, text);
    check(path, prose, PATH, found -> pathExists(path, found.group(1)), violations);
    check(path, prose, SECTION, found -> hasHeading(found.group(1), found.group(2)), violations);
    check(path, prose, DECISION, found -> hasDecision(found.group(1)), violations);
    if (path.endsWith(".md")) {
      check(path, prose, LINK, found -> linkResolves(path, found), violations);
      // Decisions are historical records and are not updated.
      if (!path.startsWith("docs/decisions/")) {
        check(path, prose, CLASS, found -> classes.contains(found.group(1)), violations);
        check(path, prose, FILE, found -> fileExists(found.group(1)), violations);
      }
    }
    return violations;
  }

  private static void check(
      String path,
      String prose,
      Pattern pattern,
      Predicate<MatchResult> isValid,
      List<String> violations) {
    Matcher matcher = pattern.matcher(prose);
    while (matcher.find()) {
      if (!isValid.test(matcher)) {
        long line = 1 + prose.substring(0, matcher.start()).chars().filter(c -> c == '\n').count();
        violations.add(path + ":" + line + " has a broken reference: " + matcher.group());
      }
    }
  }

  /** Blanks everything except comments, preserving line numbers. */
  private static String comments(String path, String text) {
    Pattern comment =
        path.endsWith(".java") || path.endsWith(".proto")
            ? Pattern.compile("^\\s*(?:\\*|/\\*).*|(?:^|\\s)//\\s.*")
            : path.endsWith(".xml") ? Pattern.compile("<!--.*") : Pattern.compile("(?:^|\\s)#.*");
    StringBuilder comments = new StringBuilder();
    for (String line : text.split("\n", -1)) {
      Matcher matcher = comment.matcher(line);
      comments.append(matcher.find() ? matcher.group() : "").append('\n');
    }
    return comments.toString();
  }

  /** Resolves a path from the root or from the citing file. A page may omit its extension. */
  private boolean pathExists(String from, String cited) {
    String relative = resolve(from, cited);
    return paths.contains(cited) || paths.contains(cited + ".md") || paths.contains(relative);
  }

  private boolean fileExists(String name) {
    return paths.stream().anyMatch(path -> path.equals(name) || path.endsWith("/" + name));
  }

  private boolean hasHeading(String path, String anchor) {
    return HEADING
        .matcher(texts.getOrDefault(path, ""))
        .results()
        .anyMatch(found -> anchor(found.group(1)).equals(anchor));
  }

  private boolean hasDecision(String number) {
    return paths.stream().anyMatch(path -> path.startsWith("docs/decisions/" + number + "-"));
  }

  private boolean linkResolves(String from, MatchResult link) {
    String target = link.group(1);
    if (target.contains(":")) {
      return true; // external URL
    }
    String path = target.isEmpty() ? from : resolve(from, target);
    String heading = link.group(2);
    return paths.contains(path) && (heading == null || hasHeading(path, heading));
  }

  /** The link anchor of a heading. */
  private static String anchor(String heading) {
    return heading.toLowerCase(Locale.ROOT).replaceAll("[^\\p{L}\\p{N}_ -]", "").replace(' ', '-');
  }

  private static String resolve(String from, String target) {
    List<String> parts = new ArrayList<>(List.of(from.split("/", -1)));
    parts.removeLast();
    for (String part : target.split("/", -1)) {
      if (part.equals("..") && !parts.isEmpty()) {
        parts.removeLast();
      } else if (!part.isEmpty() && !part.equals(".")) {
        parts.add(part);
      }
    }
    return String.join("/", parts);
  }
}
