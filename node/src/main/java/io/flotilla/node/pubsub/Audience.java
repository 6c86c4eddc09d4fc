package io.flotilla.node.pubsub;

/** The subscribers that a message is for. */
enum Audience {
  ALL,

  /**
   * The clients of the plain port. Cluster clients subscribe to keyspace notifications on every
   * node, and would receive a relayed one several times.
   */
  PLAIN;

  boolean includes(Subscriber subscriber) {
    return this == ALL || subscriber.session().isPlain();
  }
}
