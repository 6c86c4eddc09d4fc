package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects the elements of a read's reply whose size is not known in advance. Each is reserved as
 * it is added, so the command fails as soon as the reply exceeds its limit. If no client reads the
 * reply, elements are charged but not retained.
 */
public final class ReplyElements {
  private final Meter meter;
  private final List<Reply> elements = new ArrayList<>();
  private long count;

  /** Starts an empty reply. */
  public ReplyElements(Meter meter) {
    this.meter = meter;
  }

  /** Adds a bulk string. */
  public void add(byte[] bytes) {
    add(Reply.bulk(bytes), bytes.length);
  }

  /** Adds an element that holds this many bytes of its own. */
  public void add(Reply element, long bytes) {
    meter.reply(1, bytes);
    count++;
    if (meter.isReplyNeeded()) {
      elements.add(element);
    }
  }

  /** The number of elements added, whether or not they were retained. */
  public long count() {
    return count;
  }

  /** The elements; empty if no client reads the reply. */
  public List<Reply> list() {
    return elements;
  }
}
