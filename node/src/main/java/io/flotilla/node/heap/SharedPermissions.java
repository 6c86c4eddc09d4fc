package io.flotilla.node.heap;

import io.flotilla.statemachine.acl.Permissions;

/**
 * Lets forwarded requests share their caller's parsed permissions, which can take 40 times their
 * text, with the node's users. Thread-safe.
 */
public final class SharedPermissions {
  private static final WeakCache<String, Permissions> IN_USE =
      new WeakCache<>(Permissions::parse, Permissions::text);

  private SharedPermissions() {}

  /** Like {@link Permissions#parse}, but returns equal permissions that are in use. */
  public static Permissions parse(String text) {
    return IN_USE.get(text);
  }
}
