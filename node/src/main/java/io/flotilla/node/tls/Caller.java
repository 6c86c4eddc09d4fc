package io.flotilla.node.tls;

/** The holder of an admin token, with its name in the audit log. */
public record Caller(String name, Role role) {
  /** Anyone who has the cluster's secret. */
  static final Caller ADMIN = new Caller("admin", Role.NODE);

  /** Anyone at all, in a cluster without a secret. */
  static final Caller ANONYMOUS = new Caller("", Role.NODE);

  /** Each role may do all that the earlier ones may. */
  public enum Role {
    VIEWER,
    OPERATOR,
    NODE
  }

  public boolean has(Role needed) {
    return role.compareTo(needed) >= 0;
  }
}
