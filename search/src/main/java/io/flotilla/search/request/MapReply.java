package io.flotilla.search.request;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Builds a map with fixed names, which RESP2 flattens. */
final class MapReply {
  private final List<Reply> elements = new ArrayList<>();

  MapReply put(String name, Reply value) {
    elements.add(new Reply.Simple(name));
    elements.add(value);
    return this;
  }

  /** Adds a string, unless it is null. */
  MapReply put(String name, @Nullable String value) {
    return value == null ? this : put(name, Reply.bulk(value));
  }

  MapReply put(String name, long value) {
    return put(name, Reply.integer(value));
  }

  MapReply put(String name, Collection<String> values) {
    return put(name, Reply.array(values.stream().map(Reply::bulk).toList()));
  }

  Reply.Map build() {
    return new Reply.Map(elements);
  }
}
