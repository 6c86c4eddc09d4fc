package io.flotilla.node.guards;

/** The node's requests to the JVM's garbage collector. */
@FunctionalInterface
public interface CollectorControl {
  /**
   * Called many times a second on one thread; never blocks.
   *
   * @param collect whether to run collections of the whole heap until the next call
   * @param writesBlocked whether the last measurement of the heap blocks writes
   */
  void update(boolean collect, boolean writesBlocked);

  /** Returns the control for this JVM's collector. */
  static CollectorControl ofProcess() {
    G1Collector g1 = G1Collector.ofProcess();
    return g1 != null ? g1 : ExplicitCollector.ofProcess();
  }
}
