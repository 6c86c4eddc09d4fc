package io.flotilla.testing.amplification;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** Expands {@link Forms} into cases; that class describes the notation. */
public final class CaseGenerator {
  private static final List<String> SHAPES = List.of("huge_", "tiny_");

  /** The longest string that SETRANGE and SETBIT create at every feature level. */
  private static final long MAX_STRING_BYTES = 128L << 20;

  private static final int MAX_CLIENT_NAME_BYTES = 4096;

  private final Scale scale;
  private final Map<String, String> values = new HashMap<>();

  private CaseGenerator(Scale scale) {
    this.scale = scale;
    int huge = scale.hugeBytes();
    values.put("$new", Case.NEW_KEY);
    values.put("$other", Case.TAG + "other");
    values.put("$hugekey", Case.TAG + scale.huge(0));
    values.put("$slot", "15495");
    values.put("$huge", scale.huge(0));
    values.put("$name", "n".repeat(MAX_CLIENT_NAME_BYTES));
    values.put("$digits", "1." + "1".repeat(huge));
    values.put("$glob", "*" + "a".repeat(scale.arguments()) + "b*");
    values.put("$class", "*[" + "b".repeat(huge) + "]*");
    values.put("$hugepattern", scale.huge(0) + "*");
    values.put("$hugefield", "*->" + scale.huge(0));
    values.put("$n", "" + scale.arguments());
    values.put("$max", "" + Long.MAX_VALUE);
    values.put("$million", "1000000");
    values.put("$-million", "-1000000");
    values.put("$-n", "-" + scale.arguments());
    values.put("$future", "40000000000000");
    values.put("$offset", "" + 4L * huge);
    values.put("$bitoffset", "" + 4L * huge * Byte.SIZE);
    values.put("$maxoffset", "" + (MAX_STRING_BYTES - Long.BYTES));
    values.put("$maxbitoffset", "" + (MAX_STRING_BYTES - Long.BYTES) * Byte.SIZE);
    values.put("$compressed", Payloads.compressedString(huge));
    values.put("$empties", Payloads.emptyElements(huge));
    values.put("$payload", Payloads.emptyElements(scale.tinyCount()));
    values.put("$jsonstring", '"' + scale.huge(0) + '"');
    values.put("$jsonobject", Dataset.jsonObject(scale.tinyCount(), "1e15"));
    values.put("$jsonfloats", "[" + "0.1,".repeat(scale.tinyCount()) + "1]");
    values.put("$jsonnested", "[".repeat(100) + "]".repeat(100));
    values.put("$jsonunion", "$[" + "'a',".repeat(scale.arguments()) + "'a']");
    values.put("$nothing", "");
    values.put("$bloomheader", Payloads.bloomHeader(MAX_STRING_BYTES));
    values.put("$cuckooheader", Payloads.cuckooHeader(MAX_STRING_BYTES));
    values.put("$copies", Dataset.SCRIPT_TEXT);
    values.put("$sha", sha1(Dataset.SCRIPT_TEXT));
    values.put("$spin", "while true do end");
    values.put("$doubling", "local s='a' while true do s=s..s end");
    values.put("$tables", "local t={} while true do t={t,{}} end");
    values.put("$nested", "local t={ARGV[1]} for i=1,40 do t={t,t} end return t");
    values.put("$long", longScript(huge));
    values.put("$library", Dataset.LIBRARY_TEXT);
    values.put("$longlibrary", "#!lua name=long\n" + longScript(huge / 2));
    values.put("$spinlibrary", "#!lua name=spin\nwhile true do end");
    values.put("$librarydump", Payloads.library(Dataset.LIBRARY_TEXT));
    values.put("$compressedlibrary", Payloads.compressedLibrary(huge));
  }

  /** Returns the cases of the commands that a shard's state machine executes. */
  public static List<Case> shardCases(Scale scale) {
    return new CaseGenerator(scale).cases(Forms.SHARD);
  }

  /**
   * Returns the cases of the shard commands' forms that only the plain port accepts.
   *
   * @param database the client's database; not 1, which is the other database in these forms
   */
  public static List<Case> plainCases(Scale scale, int database) {
    CaseGenerator generator = new CaseGenerator(scale);
    generator.values.put("$db", "" + database);
    generator.values.put(
        "$swapin",
        "redis.call('SELECT',1) redis.call('RPUSH',KEYS[1],ARGV[1]) redis.call('SWAPDB',"
            + database
            + ",1)");
    return generator.cases(Forms.PLAIN);
  }

  /**
   * Returns the cases of the commands that a node executes itself.
   *
   * @param port the client port of a node that the test has started on the loopback address
   * @param nodeId the ID of that node
   */
  public static List<Case> nodeCases(Scale scale, int port, String nodeId) {
    CaseGenerator generator = new CaseGenerator(scale);
    generator.values.put("$port", "" + port);
    generator.values.put("$node", nodeId);
    return generator.cases(Forms.NODE);
  }

  private List<Case> cases(String forms) {
    return forms
        .replace("\n  ", " ")
        .lines()
        .filter(line -> !line.isBlank())
        .flatMap(line -> variants(line).stream())
        .map(this::parse)
        .toList();
  }

  /** The form for each command name, each position among the alternatives and each shape. */
  private static Set<String> variants(String form) {
    List<String[]> tokens = Arrays.stream(form.split(" ")).map(w -> w.split("\\|", -1)).toList();
    List<String[]> arguments = tokens.subList(1, tokens.size());
    int positions = arguments.stream().mapToInt(choices -> choices.length).max().orElse(1);
    Set<String> variants = new LinkedHashSet<>();
    for (String command : tokens.getFirst()) {
      for (int position = 0; position < positions; position++) {
        StringBuilder line = new StringBuilder(command);
        for (String[] choices : arguments) {
          line.append(' ').append(choices[position % choices.length]);
        }
        String variant = line.toString().replaceAll("[, ]+", " ").strip();
        SHAPES.forEach(shape -> variants.add(variant.replace("@@", "@" + shape)));
      }
    }
    return variants;
  }

  private Case parse(String variant) {
    Set<Dataset> datasets = EnumSet.noneOf(Dataset.class);
    String[] halves = variant.split(" <- ", -1);
    List<List<String>> commands = new ArrayList<>();
    for (String command : halves[0].split(" ; ", -1)) {
      commands.add(arguments(command, datasets));
    }
    List<String> trigger = halves.length > 1 ? arguments(halves[1], datasets) : List.of();
    List<String> command = commands.removeLast();
    return new Case(variant, datasets, commands, command, trigger, scale);
  }

  private List<String> arguments(String command, Set<Dataset> datasets) {
    List<String> arguments = new ArrayList<>();
    int groupStart = 0;
    for (String token : command.split(" ", -1)) {
      if (token.equals("[")) {
        groupStart = arguments.size();
      } else if (token.equals("]")) {
        repeat(arguments.subList(groupStart, arguments.size()));
      } else if (token.startsWith("+@")) {
        datasets.add(dataset(token.substring(2)));
      } else if (token.startsWith("@")) {
        Dataset dataset = dataset(token.substring(1));
        datasets.add(dataset);
        arguments.add(dataset.key());
      } else {
        arguments.add(isValueName(token) ? value(token) : token);
      }
    }
    return arguments;
  }

  /** A JSONPath also starts with a dollar sign. */
  private static boolean isValueName(String token) {
    return token.startsWith("$") && token.length() > 1 && ".[".indexOf(token.charAt(1)) < 0;
  }

  private void repeat(List<String> group) {
    List<String> repeated =
        IntStream.range(0, scale.arguments())
            .boxed()
            .flatMap(i -> group.stream().map(token -> token.replace("#", i.toString())))
            .toList();
    group.clear();
    group.addAll(repeated);
  }

  private String value(String name) {
    String value = values.get(name);
    if (value == null) {
      throw new IllegalArgumentException("a form uses the undefined value " + name);
    }
    return value;
  }

  private static Dataset dataset(String name) {
    return Dataset.valueOf(name.toUpperCase(Locale.ROOT));
  }

  private static String longScript(int bytes) {
    String statement = "a=a+1 ";
    return "local a=0 " + statement.repeat(bytes / statement.length());
  }

  private static String sha1(String text) {
    try {
      return HexFormat.of()
          .formatHex(
              MessageDigest.getInstance("SHA-1").digest(text.getBytes(StandardCharsets.UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has SHA-1", e);
    }
  }
}
