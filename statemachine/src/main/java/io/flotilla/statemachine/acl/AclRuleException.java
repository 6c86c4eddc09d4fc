package io.flotilla.statemachine.acl;

/** Thrown for an invalid ACL rule. The message is Redis's error text. */
public final class AclRuleException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public AclRuleException(String message) {
    super(message, null, false, false);
  }

  static AclRuleException syntax() {
    return new AclRuleException("Syntax error");
  }

  static AclRuleException unknownName() {
    return new AclRuleException("Unknown command or category name in ACL");
  }
}
