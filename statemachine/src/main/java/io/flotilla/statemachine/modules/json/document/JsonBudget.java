package io.flotilla.statemachine.modules.json.document;

import io.flotilla.statemachine.command.Meter;

/** Receives the work and the temporary memory of an operation, and may abort it by throwing. */
public interface JsonBudget {
  /** For input that was within the limits when it was first stored. */
  JsonBudget UNLIMITED =
      new JsonBudget() {
        @Override
        public void work(long steps) {}

        @Override
        public void memory(long bytes) {}
      };

  /** Reserves steps of about 10 ns. */
  void work(long steps);

  /** Reserves memory beyond the size of the input. */
  void memory(long bytes);

  /** The budget of the running command. */
  static JsonBudget of(Meter meter) {
    return new JsonBudget() {
      @Override
      public void work(long steps) {
        meter.work(steps);
      }

      @Override
      public void memory(long bytes) {
        meter.scratch(bytes);
      }
    };
  }
}
