package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.scripting.values.LuaError;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Finds the uses of {@code redis.call} and {@code redis.pcall} among the tokens of a script. */
public final class CallSites {
  /** Receives the findings. */
  public interface Visitor {
    /**
     * Called for each call, and without arguments for any other use of the two functions.
     *
     * @param literals the arguments before the first one that is computed
     * @param complete whether those are all arguments
     */
    void call(List<byte[]> literals, boolean complete);

    /**
     * Called after {@link #call}, unless that is a statement, which discards its result.
     *
     * @param parameterFollows whether the argument after the literals is like {@code KEYS[1]}
     */
    void resultUsed(List<byte[]> literals, boolean parameterFollows);

    /** Called for each string that is not an argument of a command with a literal name. */
    void string(byte[] text);
  }

  private final Scanner scanner;
  private final Visitor visitor;

  /** The names of the two functions, and of the variables to which they are assigned. */
  private final Set<String> callees = new TreeSet<>(List.of("call", "pcall"));

  private Token previous = Token.SEMICOLON;
  private int depth;

  /** The depth of parentheses at which the arguments of a literal command are; -1 outside them. */
  private int argumentDepth = -1;

  private CallSites(byte[] lua, Visitor visitor) {
    this.scanner = new Scanner("", lua);
    this.visitor = visitor;
  }

  /** Visits a source up to its end or its first invalid token. */
  public static void visit(byte[] lua, Visitor visitor) {
    try {
      new CallSites(lua, visitor).scan();
    } catch (LuaError invalid) {
      // The script does not compile, so it makes no calls.
      return;
    }
  }

  private void scan() {
    scanner.advance();
    while (scanner.token != Token.EOF) {
      if (scanner.token == Token.NAME) {
        name();
        continue;
      }
      if (scanner.token == Token.STRING && callees.contains(scanner.content.toString())) {
        otherUse(); // redis['call']
      } else if (scanner.token == Token.STRING && depth != argumentDepth) {
        visitor.string(scanner.content.bytes());
      } else if (scanner.token == Token.LEFT_PAREN) {
        depth++;
      } else if (scanner.token == Token.RIGHT_PAREN && depth-- == argumentDepth) {
        argumentDepth = -1;
      }
      advance();
    }
  }

  private void name() {
    boolean startsStatement = startsStatement();
    String name = lastOfPath();
    String assigned = null;
    if (accept(Token.ASSIGN) && scanner.token == Token.NAME) {
      assigned = name;
      name = lastOfPath();
    }
    if (!callees.contains(name)) {
      return;
    }
    if (accept(Token.LEFT_PAREN)) {
      arguments(!startsStatement || assigned != null);
    } else if (assigned != null && scanner.token != Token.STRING && scanner.token != Token.COMMA) {
      callees.add(assigned);
    } else {
      otherUse();
    }
  }

  /** Consumes names that are separated by dots, and returns the last. */
  private String lastOfPath() {
    String name;
    do {
      name = scanner.content.toString();
      advance();
    } while (accept(Token.DOT) && scanner.token == Token.NAME);
    return name;
  }

  private void arguments(boolean resultUsed) {
    depth++;
    List<byte[]> literals = new ArrayList<>();
    boolean complete = false;
    for (byte[] text = literal(); text != null; text = accept(Token.COMMA) ? literal() : null) {
      advance();
      complete = scanner.token == Token.RIGHT_PAREN;
      if (complete || scanner.token == Token.COMMA) {
        literals.add(text);
      } else {
        visitor.string(text);
      }
    }
    argumentDepth = literals.isEmpty() ? argumentDepth : depth;
    visitor.call(literals, complete);
    if (resultUsed) {
      visitor.resultUsed(literals, previous == Token.COMMA && acceptParameter());
    }
  }

  private void otherUse() {
    visitor.call(List.of(), false);
    visitor.resultUsed(List.of(), false);
  }

  /** Whether the current name cannot be part of an expression. */
  private boolean startsStatement() {
    return switch (previous) {
      case SEMICOLON, DO, THEN, ELSE, REPEAT, END -> true;
      case NAME, NUMBER, STRING, NIL, TRUE, FALSE, RIGHT_PAREN, RIGHT_BRACKET, RIGHT_BRACE -> true;
      default -> false;
    };
  }

  private boolean acceptParameter() {
    return scanner.token == Token.NAME
        && List.of("KEYS", "ARGV").contains(scanner.content.toString())
        && accept(Token.NAME)
        && accept(Token.LEFT_BRACKET)
        && accept(Token.NUMBER)
        && accept(Token.RIGHT_BRACKET)
        && scanner.token == Token.COMMA;
  }

  private void advance() {
    previous = scanner.token;
    scanner.advance();
  }

  private byte @Nullable [] literal() {
    if (scanner.token == Token.NUMBER && scanner.number == (short) scanner.number) {
      return Ascii.bytes(Integer.toString((int) scanner.number));
    }
    return scanner.token == Token.STRING ? scanner.content.bytes() : null;
  }

  private boolean accept(Token token) {
    boolean found = scanner.token == token;
    if (found) {
      advance();
    }
    return found;
  }
}
