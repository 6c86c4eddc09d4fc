package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.ShardHead;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The texts that EVALSHA knows: state, so that no failover makes a client load them again.
 *
 * <p>Clients that write values into their scripts bring a new text with each call. So the texts are
 * bounded, and the one whose use in the log is longest ago goes first; who calls it again is told
 * NOSCRIPT, and sends the text.
 */
final class KeptScripts implements HeadPart {
  /** How many are kept. Part of what replicas agree on, as is the next. */
  static final int MOST = 4096;

  /** How many bytes of text are kept, but for a single one that is longer. */
  static final long MOST_BYTES = 8 << 20;

  /** By digest, the one whose use is longest ago first. */
  private final SequencedMap<String, Script> scripts = new LinkedHashMap<>();

  private long bytes;

  /** The script of this digest in lower case, or null. */
  @Nullable Script find(String sha1) {
    return scripts.get(sha1);
  }

  /** Keeps a script, or notes that it was used again: said of what stands in the log only. */
  void use(Script script) {
    if (scripts.putLast(script.sha1(), script) == null) {
      bytes += script.text().length;
      while (scripts.size() > MOST || (bytes > MOST_BYTES && scripts.size() > 1)) {
        bytes -= scripts.pollFirstEntry().getValue().text().length;
      }
    }
  }

  Collection<Script> all() {
    return Collections.unmodifiableCollection(scripts.values());
  }

  int count() {
    return scripts.size();
  }

  long bytes() {
    return bytes;
  }

  /** Forgets all. */
  void clear() {
    scripts.clear();
    bytes = 0;
  }

  @Override
  public void save(ShardHead.Builder head) {
    for (Script script : scripts.values()) {
      head.addScripts(UnsafeByteOperations.unsafeWrap(script.text()));
    }
  }

  @Override
  public void restore(ShardHead head) {
    for (ByteString text : head.getScriptsList()) {
      use(new Script(text.toByteArray()));
    }
  }
}
