package io.flotilla.search.document;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.json.JsonValue;

/** A key's value on its way into an index. */
public record SourceValue(Content content, Fingerprint fingerprint) {
  /** Copies and hashes a hash or a JSON value. */
  public static SourceValue of(Value value) {
    Content content = Content.of(value);
    return new SourceValue(content, Fingerprint.of(content.encoded()));
  }

  /** The approximate size that the copy of a hash or a JSON value would have. */
  public static long sizeOf(Value value) {
    return value instanceof JsonValue json ? json.root().size() : ((HashValue) value).packedBytes();
  }

  /** The size of the copy. */
  public int bytes() {
    return content.encoded().length;
  }
}
