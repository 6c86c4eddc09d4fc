package io.flotilla.node.descriptors;

/** File descriptors for tests that are not about their limits. */
public final class TestDescriptors {
  private TestDescriptors() {}

  /** Returns those of a node that may open 65,536 files. */
  public static Descriptors ample() {
    return new Descriptors(new DescriptorPlan(65_536, 10_000, 9, 3, 4));
  }
}
