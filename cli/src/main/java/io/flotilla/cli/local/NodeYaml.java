package io.flotilla.cli.local;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads single settings from a node's file. The node validates the file. */
final class NodeYaml {
  /** A quoted or plain YAML scalar after a key. */
  private static final String VALUE =
      ":[ \\t]+(?:'((?:[^']|'')*)'|\"([^\"]*)\"|([^\\s,}][^\\r\\n,}#]*))";

  private NodeYaml() {}

  /** Finds a setting in dotted, block or one-line flow form; empty if it is absent. */
  static String setting(String yaml, String section, String name) {
    String prefix =
        "(?m)^\\uFEFF?" + section + "(?:\\.|:.*\\R(?:(?:[ \\t#].*)?\\R)*?[ \\t]+|:[^#\\n]*[{,] *)";
    Matcher found = Pattern.compile(prefix + name + VALUE).matcher(yaml);
    if (!found.find()) {
      return "";
    }
    if (found.group(1) != null) {
      return found.group(1).replace("''", "'");
    }
    return found.group(2) != null ? found.group(2) : found.group(3).strip();
  }
}
