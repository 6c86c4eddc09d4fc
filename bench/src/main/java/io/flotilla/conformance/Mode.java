package io.flotilla.conformance;

/** The kind of server that the suite expects. Each has its own reference and results. */
enum Mode {
  /** A node of a Redis Cluster, tested at the leader's client port. */
  CLUSTER("", "skips-cluster.txt"),
  /** A standalone Redis, tested at a follower's plain port. */
  PLAIN("-plain", "skips-plain.txt");

  private final String suffix;
  private final String skipsFile;

  Mode(String suffix, String skipsFile) {
    this.suffix = suffix;
    this.skipsFile = skipsFile;
  }

  /** Ends the names of this mode's lists and logs. */
  String suffix() {
    return suffix;
  }

  /** The name of the exclusions that apply in addition to skips.txt. */
  String skipsFile() {
    return skipsFile;
  }
}
