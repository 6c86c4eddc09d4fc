package io.flotilla.node.pubsub;

import java.util.List;

/**
 * What a node has missed. An open subscription must not miss a message, so the subscribers that may
 * be affected are closed.
 */
enum Loss {
  NONE(0),

  /** Messages of any kind. */
  MESSAGES(1),

  /** Only relayed keyspace notifications. From feature level 3 on. */
  KEYSPACE_EVENTS(2);

  /** The channel of every keyspace notification starts with one of these. */
  private static final List<String> EVENT_PREFIXES = List.of("__key", "__subkey");

  private static final String PATTERN_CHARACTERS = "*?[\\";

  final int wireValue;

  Loss(int wireValue) {
    this.wireValue = wireValue;
  }

  /** Whether this subscription may have missed a message. */
  boolean affects(Topic topic, String name, Subscriber subscriber) {
    return switch (this) {
      case NONE -> false;
      case MESSAGES -> subscriber.dependsOnOtherNodes(topic);
      case KEYSPACE_EVENTS ->
          Audience.PLAIN.includes(subscriber)
              && topic != Topic.SHARD_CHANNEL
              && EVENT_PREFIXES.stream().anyMatch(prefix -> mayStartWith(topic, name, prefix));
    };
  }

  /** Compares a pattern only up to its first special character. */
  private static boolean mayStartWith(Topic topic, String name, String prefix) {
    for (int i = 0; i < Math.min(name.length(), prefix.length()); i++) {
      if (name.charAt(i) != prefix.charAt(i)) {
        return topic == Topic.PATTERN && PATTERN_CHARACTERS.indexOf(name.charAt(i)) >= 0;
      }
    }
    return name.length() >= prefix.length();
  }
}
