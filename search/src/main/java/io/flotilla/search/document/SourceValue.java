package io.flotilla.search.document;

import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.modules.json.JsonValue;
import org.jspecify.annotations.Nullable;

/**
 * A key's value on its way into an index.
 *
 * @param content null if the value is too large to copy
 */
public record SourceValue(@Nullable Content content, Fingerprint fingerprint) {
  private static final SourceValue TOO_LARGE = new SourceValue(null, new Fingerprint(0, 0));

  /** Copies and hashes a hash or a JSON value. */
  public static SourceValue of(Value value, DocumentLimits limits) {
    if (sizeOf(value) > limits.valueBytes()) {
      return TOO_LARGE;
    }
    Content content = Content.of(value);
    return new SourceValue(content, Fingerprint.of(content.encoded()));
  }

  /** The approximate size that the copy of a hash or a JSON value would have. */
  public static long sizeOf(Value value) {
    return value instanceof JsonValue json ? json.root().size() : ((HashValue) value).packedBytes();
  }

  /** The size of the copy. */
  public int bytes() {
    return content == null ? 0 : content.encoded().length;
  }
}
