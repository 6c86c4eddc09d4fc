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
 * Script cache for EVALSHA. It is replicated state, so clients need not reload scripts after a
 * failover.
 *
 * <p>Clients that embed values in their scripts send a new script with every call. The cache is
 * therefore bounded and evicts the script least recently used in the log. A client that calls an
 * evicted script gets NOSCRIPT and sends the source again.
 *
 * <p>Compiled code can be many times larger than its source, so it is cached only for the most
 * recently used scripts. Invariant: these are the longest suffix of the LRU order whose code fits
 * in {@link #MAX_CODE_BYTES}. That depends only on the order of the scripts, so all replicas agree
 * on which calls must compile and charge them equally.
 */
final class ScriptCache implements SnapshotHeaderSection {
  /** Maximum number of scripts. This limit and the next must be equal on all replicas. */
  static final int MAX_SCRIPTS = 4096;

  /** Maximum total source size. A single script may exceed it. */
  static final long MAX_SOURCE_BYTES = 8 << 20;

  /** Maximum total size of cached compiled code. */
  static final long MAX_CODE_BYTES = 8 << 20;

  /** Scripts by SHA1, least recently used first. */
  private final SequencedMap<String, Script> scripts = new LinkedHashMap<>();

  /** The cached code, in the same order. */
  private final SequencedMap<String, Script.Compiled> cache = new LinkedHashMap<>();

  private long bytes;
  private long codeBytes;

  /** Returns the script with this lowercase SHA1, or null. */
  @Nullable Script find(String sha1) {
    return scripts.get(sha1);
  }

  /** The script's code, or null if it is not cached. */
  Script.@Nullable Compiled cached(Script script) {
    return cache.get(script.sha1());
  }

  /** Adds a script from a snapshot or from another shard. */
  void add(byte[] text) {
    Script script = new Script(text);
    Script.Compiled code = cached(script);
    use(script, code != null || script.isTooLong() ? code : script.compile());
  }

  /**
   * Adds a script or marks it as most recently used. Only for logged commands.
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
      while (scripts.size() > MAX_SCRIPTS || (bytes > MAX_SOURCE_BYTES && scripts.size() > 1)) {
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

  /** Removes all scripts. */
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
  public void save(ShardHead.Builder header) {
    for (Script script : scripts.values()) {
      header.addScripts(UnsafeByteOperations.unsafeWrap(script.text()));
    }
  }

  @Override
  public void restore(ShardHead header) {
    for (ByteString text : header.getScriptsList()) {
      add(text.toByteArray());
    }
  }
}
