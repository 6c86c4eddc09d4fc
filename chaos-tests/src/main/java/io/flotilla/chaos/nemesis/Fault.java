package io.flotilla.chaos.nemesis;

import java.time.Duration;
import java.util.Random;

/** One type of fault, selectable with {@code --faults}. */
public interface Fault {
  /** Returns the name used in {@code --faults}. */
  String name();

  /**
   * Injects the fault. If that is not possible right now, skips it and notes that in the
   * description.
   *
   * @return what was injected and how to heal it
   */
  Injected inject(NemesisContext context, Random random);

  /**
   * An active fault.
   *
   * @param description the targets and the effect, for reports
   * @param duration how long the fault should last
   * @param heal undoes the fault
   */
  record Injected(String description, Duration duration, Runnable heal) {
    /** Returns a one-off fault that needs no healing. */
    static Injected instant(String description) {
      return new Injected(description, Duration.ZERO, () -> {});
    }

    /** Whether the fault was not possible, which its description notes. */
    public boolean isSkipped() {
      return description.contains("skipped: ");
    }
  }
}
