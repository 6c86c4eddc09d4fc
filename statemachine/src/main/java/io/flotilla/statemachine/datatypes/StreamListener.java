package io.flotilla.statemachine.datatypes;

/** Listener for the changes that one command makes to a stream. It must not modify the stream. */
public interface StreamListener {

  /** Called when an entry is appended. */
  void added(StreamId id, byte[][] fieldsAndValues);

  /** Called when the stream remembers an entry under a producer's idempotent ID. */
  void identified(byte[] producer, byte[] iid, StreamId id);

  /** Called when an entry is deleted by its ID. */
  void deleted(StreamId id);

  /** Called when a trim removes an entry although it has kept an older one. */
  void trimmedAfterGap(StreamId id);

  /** Called when a group gets a consumer. */
  void consumerAdded(StreamGroup group, byte[] name);

  /** Called when an entry becomes pending, is delivered again or is acknowledged. */
  void pendingChanged(StreamGroup group, StreamId id);

  /** Called when a group's last delivered ID or entries-read counter is set. */
  void positionChanged(StreamGroup group);
}
