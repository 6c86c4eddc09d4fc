package io.flotilla.statemachine.access;

/** A rule that makes no sense, in Redis's words. */
public final class RuleException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public RuleException(String why) {
    super(why, null, false, false);
  }

  static RuleException syntax() {
    return new RuleException("Syntax error");
  }

  static RuleException unknownName() {
    return new RuleException("Unknown command or category name in ACL");
  }
}
