package io.flotilla.search.document;

import io.flotilla.search.common.SearchLimit;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import org.jspecify.annotations.Nullable;

/**
 * A key's value on its way into an index.
 *
 * @param content null if the value is too large to copy
 */
public record SourceValue(@Nullable Content content, Fingerprint fingerprint) {
  private static final SourceValue TOO_LARGE = new SourceValue(null, new Fingerprint(0, 0));

  /** Copies and hashes a hash or a JSON value. */
  public static SourceValue of(Value value) {
    // No JSON value exceeds the limit.
    if (value instanceof HashValue hash && hash.packedBytes() > SearchLimit.DOCUMENT_BYTES.max()) {
      return TOO_LARGE;
    }
    Content content = Content.of(value);
    return new SourceValue(content, Fingerprint.of(content.encoded()));
  }

  /** The size of the copy. */
  public int bytes() {
    return content == null ? 0 : content.encoded().length;
  }
}
