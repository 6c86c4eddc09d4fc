package io.flotilla.statemachine.scripting.compiler;

/** Token types of the Lua language. */
enum Token {
  AND("and"),
  BREAK("break"),
  DO("do"),
  ELSE("else"),
  ELSEIF("elseif"),
  END("end"),
  FALSE("false"),
  FOR("for"),
  FUNCTION("function"),
  IF("if"),
  IN("in"),
  LOCAL("local"),
  NIL("nil"),
  NOT("not"),
  OR("or"),
  REPEAT("repeat"),
  RETURN("return"),
  THEN("then"),
  TRUE("true"),
  UNTIL("until"),
  WHILE("while"),
  CONCAT(".."),
  ELLIPSIS("..."),
  EQUAL("=="),
  GREATER_EQUAL(">="),
  LESS_EQUAL("<="),
  NOT_EQUAL("~="),
  LESS("<"),
  GREATER(">"),
  ASSIGN("="),
  PLUS("+"),
  MINUS("-"),
  TIMES("*"),
  DIVIDE("/"),
  MODULO("%"),
  POWER("^"),
  LENGTH("#"),
  LEFT_PAREN("("),
  RIGHT_PAREN(")"),
  LEFT_BRACE("{"),
  RIGHT_BRACE("}"),
  LEFT_BRACKET("["),
  RIGHT_BRACKET("]"),
  SEMICOLON(";"),
  COLON(":"),
  COMMA(","),
  DOT("."),
  NUMBER("<number>"),
  NAME("<name>"),
  STRING("<string>"),
  /** A character that starts no valid token. */
  OTHER("?"),
  EOF("<eof>");

  /** The token's spelling in source code and error messages. */
  final String spelling;

  Token(String spelling) {
    this.spelling = spelling;
  }

  /** Whether the token is a reserved keyword. */
  boolean isReserved() {
    return compareTo(WHILE) <= 0;
  }
}
