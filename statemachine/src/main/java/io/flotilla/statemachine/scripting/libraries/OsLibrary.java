package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Library;

/**
 * The {@code os} library, of which Redis provides only {@code clock}. CPU time differs between
 * replicas, so it is estimated from the steps that the script has used.
 */
final class OsLibrary {
  private static final double STEPS_PER_SECOND = 1e8;

  private OsLibrary() {}

  /** Creates the library. */
  static Library library() {
    return Library.named("os")
        .function("clock", call -> call.push(call.budget().stepsUsed() / STEPS_PER_SECOND));
  }
}
