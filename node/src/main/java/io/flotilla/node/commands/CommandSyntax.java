package io.flotilla.node.commands;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Parses a command's syntax line into the argument tree of COMMAND DOCS, from which redis-cli
 * builds its hints.
 *
 * <pre>
 *   ZADD key [NX | XX] [INCR] score member [score member ...]
 *        │    │         │      └ block, multiple: score, member
 *        │    │         └ pure-token, optional
 *        │    └ oneof, optional: pure-tokens NX and XX
 *        └ key
 * </pre>
 *
 * <p>The syntax line is the only source, so the two cannot diverge; a test rebuilds every line from
 * its tree to check that nothing is lost. The line does not contain argument types, so they are
 * inferred from the names.
 */
final class CommandSyntax {
  /** The argument types, as named by Redis. */
  enum Type {
    STRING,
    INTEGER,
    DOUBLE,
    KEY,
    PATTERN,
    UNIX_TIME,
    PURE_TOKEN,
    ONEOF,
    BLOCK;

    private String redisName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  /**
   * An argument.
   *
   * @param token the keyword that precedes it; empty if there is none
   * @param isTokenRepeated whether the keyword is repeated with each occurrence
   * @param parts the children of a block or a oneof; otherwise empty
   */
  record Argument(
      String name,
      Type type,
      String token,
      boolean isOptional,
      boolean isMultiple,
      boolean isTokenRepeated,
      List<Argument> parts) {
    private Argument optional() {
      return new Argument(name, type, token, true, isMultiple, isTokenRepeated, parts);
    }

    private Argument multiple(boolean repeatToken) {
      return new Argument(name, type, token, isOptional, true, repeatToken, parts);
    }

    private Argument withKeyword(String lexeme) {
      return new Argument(name, type, lexeme, isOptional, isMultiple, isTokenRepeated, parts);
    }

    /** Formats the argument as in the syntax line. */
    String line() {
      String once = once(true);
      String all =
          isMultiple ? once + " [" + (isTokenRepeated ? once : once(false)) + " ...]" : once;
      return isOptional ? "[" + all + "]" : all;
    }

    private String once(boolean withToken) {
      String before = withToken && !token.isEmpty() ? token + " " : "";
      return switch (type) {
        case PURE_TOKEN -> token;
        case ONEOF -> {
          String choice = String.join(" | ", parts.stream().map(Argument::line).toList());
          yield before + (isOptional && token.isEmpty() ? choice : "<" + choice + ">");
        }
        case BLOCK -> before + CommandSyntax.line(parts);
        case STRING, INTEGER, DOUBLE, KEY, PATTERN, UNIX_TIME -> before + name;
      };
    }
  }

  private static final String ELLIPSIS = "...";

  private static final Set<String> KEYS =
      Set.of("key", "newkey", "source", "destination", "key1", "key2", "destkey");

  private static final Set<String> INTEGERS =
      Set.of(
          "numkeys",
          "count",
          "cursor",
          "index",
          "start",
          "stop",
          "end",
          "offset",
          "limit",
          "rank",
          "len",
          "length",
          "seconds",
          "milliseconds",
          "decrement",
          "bit",
          "num-matches",
          "slot",
          "numreplicas",
          "numlocal",
          "timeout",
          "protover",
          "destination-db",
          "db",
          "ttl",
          "client-id");

  private static final Set<String> DOUBLES =
      Set.of("score", "weight", "longitude", "latitude", "radius", "width", "height");

  private final List<String> lexemes;
  private int position;

  private CommandSyntax(List<String> lexemes) {
    this.lexemes = lexemes;
  }

  /** Parses the arguments that follow the command name, which has the given number of tokens. */
  static List<Argument> of(String syntax, int nameTokens) {
    List<String> lexemes = new ArrayList<>();
    for (String lexeme : syntax.replaceAll("([\\[\\]<>])", " $1 ").trim().split(" +", -1)) {
      lexemes.add(lexeme);
    }
    return new CommandSyntax(lexemes.subList(nameTokens, lexemes.size())).sequence();
  }

  /** Formats the arguments as a syntax line. */
  static String line(List<Argument> arguments) {
    return String.join(" ", arguments.stream().map(Argument::line).toList());
  }

  private boolean isAt(String lexeme) {
    return position < lexemes.size() && lexemes.get(position).equals(lexeme);
  }

  private static boolean isToken(String lexeme) {
    return lexeme.equals(lexeme.toUpperCase(Locale.ROOT));
  }

  private static boolean isIdentifier(String lexeme) {
    return !Set.of("[", "]", "<", ">", "|").contains(lexeme);
  }

  /** Parses up to a closing bracket, a bar or the end. */
  private List<Argument> sequence() {
    List<Argument> all = new ArrayList<>();
    while (position < lexemes.size() && !isAt("]") && !isAt(">") && !isAt("|")) {
      if (isAt("[")) {
        bracket(all);
      } else if (isAt("<")) {
        all.add(choice(">"));
      } else if (isToken(lexemes.get(position))) {
        all.add(parseKeyword(lexemes.get(position++)));
      } else {
        all.add(plain(lexemes.get(position++)));
      }
    }
    return all;
  }

  /** Parses a keyword and its operands: plain arguments, choices and their repetitions. */
  private Argument parseKeyword(String token) {
    List<Argument> operands = new ArrayList<>();
    while (position < lexemes.size()) {
      if (isAt("<")) {
        operands.add(choice(">"));
      } else if (isIdentifier(lexemes.get(position)) && !isToken(lexemes.get(position))) {
        operands.add(plain(lexemes.get(position++)));
      } else if (operands.isEmpty() || !isAt("[") || !isRepetition() || !repeat(operands)) {
        break; // a repetition without the keyword is marked above; otherwise the keyword repeats
        // too
      }
    }
    return switch (operands.size()) {
      case 0 ->
          new Argument(
              token.toLowerCase(Locale.ROOT),
              Type.PURE_TOKEN,
              token,
              false,
              false,
              false,
              List.of());
      case 1 -> operands.get(0).withKeyword(token);
      default ->
          new Argument(
              token.toLowerCase(Locale.ROOT), Type.BLOCK, token, false, false, false, operands);
    };
  }

  /** Whether the bracket that opens here ends in "...", ignoring nested brackets. */
  private boolean isRepetition() {
    int depth = 0;
    for (int i = position; i < lexemes.size(); i++) {
      String lexeme = lexemes.get(i);
      if (lexeme.equals("[")) {
        depth++;
      } else if (lexeme.equals("]") && --depth == 0) {
        return lexemes.get(i - 1).equals(ELLIPSIS);
      }
    }
    return false;
  }

  private void bracket(List<Argument> before) {
    if (isRepetition() && repeat(before)) {
      return;
    }
    position++;
    Argument inside = alternatives();
    position++; // skip the closing bracket
    before.add(inside.optional());
  }

  /**
   * Marks the repeated arguments as multiple. Returns false if the bracket's content matches
   * nothing before it.
   */
  private boolean repeat(List<Argument> before) {
    StringBuilder text = new StringBuilder();
    int depth = 1;
    int end = position + 1;
    for (; depth > 0; end++) {
      String lexeme = lexemes.get(end);
      depth += lexeme.equals("[") ? 1 : lexeme.equals("]") ? -1 : 0;
      if (depth > 0 && !lexeme.equals(ELLIPSIS)) {
        text.append(' ').append(lexeme);
      }
    }
    String repeated =
        text.toString().replaceAll("([\\[<]) ", "$1").replaceAll(" ([\\]>])", "$1").trim();
    for (int from = before.size() - 1; from >= 0; from--) {
      List<Argument> tail = before.subList(from, before.size());
      if (line(tail).equals(repeated)) {
        Argument one =
            tail.size() == 1
                ? tail.get(0)
                : new Argument("data", Type.BLOCK, "", false, false, false, List.copyOf(tail));
        boolean repeatToken = !one.token.isEmpty();
        tail.clear();
        before.add(one.multiple(repeatToken));
        position = end;
        return true;
      }
    }
    Argument last = before.isEmpty() ? null : before.get(before.size() - 1);
    if (last != null && !last.token.isEmpty() && last.once(false).equals(repeated)) {
      before.set(before.size() - 1, last.multiple(false));
      position = end;
      return true;
    }
    return false;
  }

  /** Parses the content of square or angle brackets: a sequence, or a choice between several. */
  private Argument alternatives() {
    List<Argument> choices = new ArrayList<>();
    choices.add(one(sequence()));
    while (isAt("|")) {
      position++;
      choices.add(one(sequence()));
    }
    return choices.size() == 1
        ? choices.get(0)
        : new Argument(nameOf(choices), Type.ONEOF, "", false, false, false, choices);
  }

  private Argument choice(String close) {
    position++;
    Argument inside = alternatives();
    if (!isAt(close)) {
      throw new IllegalStateException("choice is not closed by " + close + ": " + lexemes);
    }
    position++;
    return inside.type == Type.ONEOF
        ? inside
        : new Argument(inside.name, Type.ONEOF, "", false, false, false, List.of(inside));
  }

  private static Argument one(List<Argument> sequence) {
    return sequence.size() == 1
        ? sequence.get(0)
        : new Argument(nameOf(sequence), Type.BLOCK, "", false, false, false, sequence);
  }

  private static String nameOf(List<Argument> parts) {
    return String.join("-", parts.stream().limit(2).map(Argument::name).toList());
  }

  private static Argument plain(String name) {
    return new Argument(name, typeOf(name), "", false, false, false, List.of());
  }

  private static Type typeOf(String name) {
    if (KEYS.contains(name)) {
      return Type.KEY;
    }
    if (name.equals("pattern")) {
      return Type.PATTERN;
    }
    if (name.startsWith("unix-time")) {
      return Type.UNIX_TIME;
    }
    return INTEGERS.contains(name)
        ? Type.INTEGER
        : DOUBLES.contains(name) ? Type.DOUBLE : Type.STRING;
  }

  /** Converts the arguments to the COMMAND DOCS format; keys are numbered in order. */
  static Reply toReply(List<Argument> arguments, int keySpecs) {
    return toReply(arguments, new int[] {0}, keySpecs);
  }

  private static Reply toReply(List<Argument> arguments, int[] nextKey, int keySpecs) {
    return Reply.array(arguments.stream().map(each -> toReply(each, nextKey, keySpecs)).toList());
  }

  private static Reply toReply(Argument argument, int[] nextKey, int keySpecs) {
    List<Reply> doc = new ArrayList<>();
    add(doc, "name", Reply.bulk(argument.name));
    add(doc, "type", Reply.bulk(argument.type.redisName()));
    boolean isContainer = argument.type == Type.ONEOF || argument.type == Type.BLOCK;
    if (!isContainer) {
      add(doc, "display_text", Reply.bulk(argument.name));
    }
    if (argument.type == Type.KEY && keySpecs > 0) {
      add(doc, "key_spec_index", Reply.integer(Math.min(nextKey[0]++, keySpecs - 1)));
    }
    if (!argument.token.isEmpty()) {
      add(doc, "token", Reply.bulk(argument.token));
    }
    List<Reply> flags = new ArrayList<>();
    if (argument.isOptional) {
      flags.add(new Reply.Simple("optional"));
    }
    if (argument.isMultiple) {
      flags.add(new Reply.Simple("multiple"));
    }
    if (argument.isTokenRepeated) {
      flags.add(new Reply.Simple("multiple_token"));
    }
    if (!flags.isEmpty()) {
      add(doc, "flags", new Reply.Set(flags));
    }
    if (isContainer) {
      add(doc, "arguments", toReply(argument.parts, nextKey, keySpecs));
    }
    return new Reply.Map(doc);
  }

  private static void add(List<Reply> doc, String name, Reply value) {
    doc.add(Reply.bulk(name));
    doc.add(value);
  }
}
