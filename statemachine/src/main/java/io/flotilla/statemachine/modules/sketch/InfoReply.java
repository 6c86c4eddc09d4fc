package io.flotilla.statemachine.modules.sketch;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/** Builds the reply of an INFO command: a map whose names are simple strings. */
public final class InfoReply {
  private final List<Reply> namesAndValues = new ArrayList<>();

  /** Appends an integer. */
  public InfoReply add(String name, long value) {
    return add(name, Reply.integer(value));
  }

  /** Appends any reply. */
  public InfoReply add(String name, Reply value) {
    namesAndValues.add(new Reply.Simple(name));
    namesAndValues.add(value);
    return this;
  }

  /** Returns the map. */
  public Reply.Map build() {
    return new Reply.Map(namesAndValues);
  }
}
