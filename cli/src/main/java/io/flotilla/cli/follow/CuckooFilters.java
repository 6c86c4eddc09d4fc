package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.SourceValue;
import java.util.HashSet;
import java.util.Set;

/**
 * The keys that held a cuckoo filter when they were last read. Redis does not replicate the data
 * chunks of CF.LOADCHUNK, so such a key can change without appearing in a replication stream.
 */
final class CuckooFilters {
  /** The start of a DUMP payload: the type of module values, and the ID of MBbloomCF. */
  private static final ByteString PAYLOAD_PREFIX = ByteString.fromHex("07813016e5a2898214");

  private final Set<KeyName> keys = new HashSet<>();

  /** Records the current value of a key, which has no payload if it was deleted. */
  void update(SourceValue value) {
    if (value.getPayload().startsWith(PAYLOAD_PREFIX)) {
      keys.add(value.getKey());
    } else if (!keys.isEmpty()) {
      keys.remove(value.getKey());
    }
  }

  Set<KeyName> keys() {
    return Set.copyOf(keys);
  }
}
