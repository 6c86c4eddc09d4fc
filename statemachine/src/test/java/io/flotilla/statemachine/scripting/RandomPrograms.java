package io.flotilla.statemachine.scripting;

import java.util.Random;

/**
 * Generates Lua programs from a seed. Each program terminates and returns everything it computed as
 * one string: its variables, its tables in {@code pairs} order with their lengths, and every error
 * message.
 */
final class RandomPrograms {
  private static final String PROLOGUE =
      """
      local out = {}
      local function show(v, d)
        if type(v) == 'table' then
          if d > 2 then return '{…}' end
          local s = '#' .. #v .. '{'
          for k, w in pairs(v) do s = s .. show(k, d + 1) .. '=' .. show(w, d + 1) .. ' ' end
          return s .. '}'
        end
        if type(v) == 'function' or type(v) == 'thread' then return type(v) end
        return type(v):sub(1, 1) .. tostring(v)
      end
      local function try(f) local r = {pcall(f)} out[#out + 1] = show(r, 0) end
      local a, b, c, d = 1, 'x', 2.5, nil
      local t, u = {}, {3, 1, 2, x = 1}
      """;

  private static final String EPILOGUE =
      """
      out[#out + 1] = show({a, b, c, d}, 0) .. show(t, 0) .. show(u, 0)
      return table.concat(out, '\\n')
      """;

  private static final String[] VARIABLES = {"a", "b", "c", "d", "t", "u"};
  private static final String[] OPERATORS = {
    "+", "-", "*", "/", "%", "==", "~=", "<", "<=", ">", ">=", "and", "or", ".."
  };
  private static final String[] CONSTANTS = {
    "0",
    "1",
    "2",
    "3",
    "7",
    "10",
    "-1",
    "0.5",
    "1e15",
    "123456789012",
    "0.1",
    "nil",
    "true",
    "false",
    "''",
    "'a'",
    "'10'",
    "'abc'",
    "'0x10'",
    "' 5 '",
    "'hello world'",
    "{}",
    "{1, 2, 3}",
    "{a = 1, b = 2}",
    "{1, nil, 3}"
  };
  private static final String[] PATTERN_ITEMS = {
    "a", "b", "l", "o", ".", "%a", "%w", "%d", "%s", "[a-f]", "[^o]", "(", ")", "()", "*", "+", "-",
    "?", "%1", "^", "$", "%f[%w]", "%b()", "%.", " "
  };
  private static final String[] SUBJECTS = {
    "'hello world'", "'abc abc'", "'key=value, x=(1)'", "'aaaa'", "''", "b", "'a1b22c333'"
  };

  private final Random random;

  RandomPrograms(long seed) {
    random = new Random(seed);
  }

  private String oneOf(String... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private String variable() {
    return oneOf(VARIABLES);
  }

  String next() {
    StringBuilder program = new StringBuilder(PROLOGUE);
    int count = 3 + random.nextInt(12);
    for (int i = 0; i < count; i++) {
      program.append("try(function() ").append(statement(0)).append(" end)\n");
    }
    for (int i = 0; i < 3; i++) {
      program
          .append("try(function() return redis.call('ECHO', ")
          .append(numericArgument())
          .append(") end)\n");
    }
    return program.append(EPILOGUE).toString();
  }

  private String statement(int depth) {
    return switch (random.nextInt(depth > 2 ? 10 : 18)) {
      case 0, 1 -> variable() + " = " + expression(0);
      case 2, 3 -> oneOf("t", "u") + "[" + key() + "] = " + expression(1);
      case 4 -> "table.insert(" + oneOf("t", "u") + ", " + expression(1) + ")";
      case 5 -> "return " + call();
      case 6 -> "return table.remove(" + oneOf("t", "u", "t, 1", "u, 2") + ")";
      case 7 -> variable() + ", " + variable() + " = " + expression(1) + ", " + expression(1);
      case 8 -> "return " + expression(0) + ", " + expression(1);
      case 9 -> "local t = {" + items() + "} u = t return t";
      case 10, 11 ->
          "for i = "
              + number()
              + ", "
              + number()
              + oneOf("", ", 2", ", -1", ", 0.5")
              + " do if #t > 40 then break end "
              + oneOf("t", "u")
              + "[i"
              + oneOf("", " * 2", " + 1", " % 5", " .. ''")
              + "] = i "
              + statement(depth + 1)
              + " end";
      case 12 ->
          "for k, v in pairs("
              + oneOf("t", "u")
              + ") do "
              + oneOf("t[k] = nil", "a = k", "b = v", statement(depth + 1))
              + " end";
      case 13 ->
          "if "
              + expression(0)
              + " then "
              + statement(depth + 1)
              + " else "
              + statement(depth + 1)
              + " end";
      case 14 ->
          "local n = 0 while n < " + number() + " do n = n + 1 " + statement(depth + 1) + " end";
      case 15 ->
          "local function f(x, ...) "
              + variable()
              + " = x return select('#', ...), ... end return f("
              + expression(1)
              + ", "
              + expression(1)
              + ")";
      case 16 ->
          "local f = coroutine.wrap(function(x) local y = coroutine.yield(x) return y end) return f("
              + expression(1)
              + "), f("
              + expression(1)
              + ")";
      default ->
          "table.sort("
              + oneOf("t", "u")
              + oneOf(
                  "",
                  ", function(x, y) return x > y end",
                  ", function(x, y) return tostring(x) < tostring(y) end")
              + ") return t, u";
    };
  }

  private String number() {
    return String.valueOf(random.nextInt(14) - 3);
  }

  /** A number of any magnitude, often near a limit of the integer notation. */
  private String numericArgument() {
    return switch (random.nextInt(6)) {
      case 0 -> "tonumber(" + oneOf("a", "c") + ") or math.ceil(-0.4)";
      case 1 -> random.nextInt(100_000) + " / 100";
      case 2 -> Long.toString(random.nextLong() >> random.nextInt(16));
      case 3 -> number() + "e" + (random.nextInt(50) - 25);
      case 4 -> number() + " / " + number();
      default ->
          random.nextInt() + "." + random.nextInt(1 << 30) + "e" + (random.nextInt(590) - 300);
    };
  }

  private String key() {
    return switch (random.nextInt(6)) {
      case 0 -> "'" + (char) ('a' + random.nextInt(20)) + "'";
      case 1 -> "'k" + random.nextInt(30) + "'";
      // no table keys: their position depends on their address
      case 2 -> oneOf("true", "false", "0.5", "1e15", "-3", "2^40", "-0.1", "#t", "#u + 1");
      default -> String.valueOf(random.nextInt(20) - 1);
    };
  }

  private String items() {
    StringBuilder items = new StringBuilder();
    int count = random.nextInt(random.nextInt(8) == 0 ? 70 : 9);
    for (int i = 0; i < count; i++) {
      items.append(
          switch (random.nextInt(4)) {
            case 0 -> "['" + (char) ('a' + random.nextInt(26)) + random.nextInt(9) + "'] = " + i;
            case 1 -> "[" + random.nextInt(count * 2) + "] = " + i;
            case 2 -> "nil";
            default -> String.valueOf(i);
          });
      items.append(", ");
    }
    return items.append(oneOf("", "unpack(u)", "1")).toString();
  }

  private String expression(int depth) {
    return switch (random.nextInt(depth > 2 ? 4 : 12)) {
      case 0, 1 -> oneOf(CONSTANTS);
      case 2, 3 -> variable();
      case 4 -> oneOf("t", "u") + "[" + key() + "]";
      case 5 -> oneOf("not ", "-", "#") + "(" + expression(depth + 1) + ")";
      case 6 -> call();
      // other exponents differ in the last digit, and the error propagates
      case 7 -> "(" + expression(depth + 1) + ") ^ " + oneOf("2", "3", "0.5", "-1", "0");
      default ->
          "(" + expression(depth + 1) + " " + oneOf(OPERATORS) + " " + expression(depth + 1) + ")";
    };
  }

  private String pattern() {
    StringBuilder pattern = new StringBuilder("'");
    int count = 1 + random.nextInt(5);
    for (int i = 0; i < count; i++) {
      pattern.append(oneOf(PATTERN_ITEMS));
    }
    return pattern.append("'").toString();
  }

  private String call() {
    String text = oneOf(SUBJECTS);
    return switch (random.nextInt(14)) {
      case 0 ->
          "string.find(" + text + ", " + pattern() + oneOf("", ", 3", ", -2", ", 1, true") + ")";
      case 1 -> "string.match(" + text + ", " + pattern() + ")";
      case 2, 3 ->
          "string.gsub("
              + text
              + ", "
              + pattern()
              + ", "
              + oneOf("'<%0>'", "'%1%%'", "{a = 1, b = false}", "function(x) return x end", "''")
              + oneOf("", ", 1")
              + ")";
      case 4 ->
          "string.format('"
              + oneOf(
                  "%d",
                  "%5.2f", "%g", "%-8s|", "%x", "%q", "%e", "%05d", "%+.3g", "%.3s", "%i%%", "%c",
                  "%10.4f", "%G", "%#x", "%o")
              + "', "
              + expression(2)
              + ")";
      case 5 -> "string.sub(" + text + ", " + number() + ", " + number() + ")";
      case 6 -> "string.rep(" + text + ", " + random.nextInt(4) + ")";
      case 7 -> "tostring(" + oneOf("a", "b", "c", "1 / 3", "-0.1", "1e100", "2^53") + ")";
      case 8 -> "tonumber(" + expression(2) + oneOf("", ", 16", ", 2", ", 10") + ")";
      case 9 ->
          "math."
              + oneOf("floor", "ceil", "abs", "sqrt", "modf", "frexp")
              + "("
              + expression(2)
              + ")";
      case 10 ->
          "math." + oneOf("max", "min", "fmod") + "(" + expression(2) + ", " + expression(2) + ")";
      case 11 -> "table.concat(" + oneOf("t", "u") + ", " + oneOf("','", "''", "1") + ")";
      case 12 ->
          oneOf("unpack", "next", "type", "#", "table.maxn", "table.getn")
              + "("
              + oneOf("t", "u")
              + ")";
      default -> "select(" + number() + ", " + expression(2) + ", " + expression(2) + ")";
    };
  }
}
