package io.flotilla.node.session;

/**
 * A feature in its own package, which registers its commands, gates and client filters once at
 * startup. The package documentation explains how to add one.
 */
@FunctionalInterface
public interface CommandFeature {
  /** Binds its commands, gates and filters. */
  void bind(CommandRegistry.Bindings bindings);
}
