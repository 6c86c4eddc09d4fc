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
 *
 * <p>Code can be many times larger than its text, so only the most recently used scripts keep
 * theirs. Invariant: these are the longest run at the recent end whose code fits {@link
 * #MAX_CODE_BYTES}. That follows from the order of the texts alone, so all replicas agree on which
 * calls must compile, and charge them alike.
 */
final class KeptScripts implements HeadPart {
  /** How many are kept. Part of what replicas agree on, as is the next. */
  static final int MOST = 4096;

  /** How many bytes of text are kept, but for a single one that is longer. */
  static final long MOST_BYTES = 8 << 20;

  /** How much compiled code is cached. */
  static final long MAX_CODE_BYTES = 8 << 20;

  /** By digest, the one whose use is longest ago first. */
  private final SequencedMap<String, Script> scripts = new LinkedHashMap<>();

  /** The cached code, in the same order. */
  private final SequencedMap<String, Script.Compiled> cache = new LinkedHashMap<>();

  private long bytes;
  private long codeBytes;

  /** The script of this digest in lower case, or null. */
  @Nullable Script find(String sha1) {
    return scripts.get(sha1);
  }

  /** The script's code, or null if it is not cached. */
  Script.@Nullable Compiled cached(Script script) {
    return cache.get(script.sha1());
  }

  /** Keeps a text from a snapshot or from another shard. */
  void add(byte[] text) {
    Script script = new Script(text);
    Script.Compiled code = cached(script);
    use(script, code != null || script.isTooLong() ? code : script.compile());
  }

  /**
   * Keeps a script, or notes that it was used again. Only for commands in the log.
   *
   * @param code may be null only if the script {@link Script#isTooLong}
   */
  void use(Script script, Script.@Nullable Compiled code) {
    if (code == null || script.isTooLong()) {
      clearCache();
    } else if (cache.putLast(script.sha1(), code) == null) {
      codeBytes += code.bytes();
    }
    if (scripts.putLast(script.sha1(), script) == null) {
      bytes += script.text().length;
      while (scripts.size() > MOST || (bytes > MOST_BYTES && scripts.size() > 1)) {
        bytes -= scripts.pollFirstEntry().getValue().text().length;
      }
    }
    while (codeBytes > MAX_CODE_BYTES || cache.size() > scripts.size()) {
      codeBytes -= cache.pollFirstEntry().getValue().bytes();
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
    clearCache();
  }

  private void clearCache() {
    cache.clear();
    codeBytes = 0;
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
      add(text.toByteArray());
    }
  }
}
