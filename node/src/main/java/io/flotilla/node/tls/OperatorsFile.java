package io.flotilla.node.tls;

import io.flotilla.node.config.ConfigException;
import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.NodeConfig;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The content of {@code admin.operators-file}. A mistake grants nothing and leaves the other lines
 * in force, so that it cannot undo a revocation.
 *
 * @param problems they never quote a line, which may have a token
 */
record OperatorsFile(Map<String, Caller> callersByToken, List<String> problems) {
  private static final int MIN_TOKEN_CHARS = 16;
  private static final Pattern LINE =
      Pattern.compile("(\\S+)\\s+((?i)operator|viewer)\\s+(\\p{Graph}+)(?:\\s+#.*)?");

  static OperatorsFile read(NodeConfig config, List<String> secrets) {
    try {
      return parse(config.optionalText(ConfigKeys.ADMIN_OPERATORS_FILE), secrets);
    } catch (ConfigException e) {
      return new OperatorsFile(Map.of(), e.problems());
    }
  }

  static OperatorsFile parse(String text, List<String> secrets) {
    Map<String, Caller> callers = new HashMap<>();
    List<String> problems = new ArrayList<>();
    List<String> lines = text.lines().map(String::strip).toList();
    for (int i = 0; i < lines.size(); i++) {
      if (lines.get(i).isEmpty() || lines.get(i).startsWith("#")) {
        continue;
      }
      String where = ConfigKeys.ADMIN_OPERATORS_FILE + ", line " + (i + 1) + ": ";
      Matcher line = LINE.matcher(lines.get(i));
      if (!line.matches()) {
        problems.add(where + "expected a name, `operator` or `viewer`, and a token in ASCII");
      } else if (line.group(1).equals(Caller.ADMIN.name())) {
        problems.add(where + "the name `admin` stands for " + ConfigKeys.ADMIN_TOKEN_FILE);
      } else if (line.group(3).length() < MIN_TOKEN_CHARS) {
        problems.add(where + "a token needs at least " + MIN_TOKEN_CHARS + " characters");
      } else if (secrets.contains(line.group(3)) || callers.containsKey(line.group(3))) {
        problems.add(where + "this token is already in use");
      } else {
        Caller.Role role = Caller.Role.valueOf(line.group(2).toUpperCase(Locale.ROOT));
        callers.put(line.group(3), new Caller(line.group(1), role));
      }
    }
    return new OperatorsFile(Map.copyOf(callers), List.copyOf(problems));
  }
}
