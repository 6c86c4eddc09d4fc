package io.flotilla.search.replica;

/** The urgency of an index's next step, and the earliest time for it. */
record Due(Urgency urgency, long atNanos) {
  /** Why an index needs a step, the most urgent first. */
  enum Urgency {
    /** A search waits. */
    SEARCH,

    /** A full batch of keys is dirty, a reconciliation is running, or the index can close. */
    BACKLOG,

    /** A reconciliation can start. A few run at a time. */
    QUEUED,

    /** A few keys are dirty, or maintenance is due. Such steps are costly for their effect. */
    ROUTINE
  }

  /** Whether this step makes another one unnecessary, because it determines the next one. */
  boolean covers(Due other) {
    return urgency == other.urgency
        ? atNanos - other.atNanos <= 0
        : urgency.compareTo(other.urgency) < 0;
  }
}
