package io.flotilla.testing;

import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/**
 * A global jqwik hook that applies {@link TestSeed} and {@link TestScale} to each property without
 * a seed of its own.
 */
public final class SeededProperties implements AroundPropertyHook {
  /** jqwik's default. */
  private static final int DEFAULT_TRIES = 1000;

  /** Called by the service loader. */
  public SeededProperties() {}

  @Override
  public PropagationMode propagateTo() {
    return PropagationMode.ALL_DESCENDANTS;
  }

  @Override
  public PropertyExecutionResult aroundProperty(
      PropertyLifecycleContext context, PropertyExecutor property) {
    if (context.attributes().seed().isEmpty()) {
      context.attributes().setSeed(Long.toString(TestSeed.get()));
      context
          .attributes()
          .setTries(TestScale.of(context.attributes().tries().orElse(DEFAULT_TRIES)));
    }
    return property.execute();
  }
}
