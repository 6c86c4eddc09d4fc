package io.flotilla.statemachine.apply;

import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.proto.snapshot.ShardHead;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Script cache for EVALSHA. It is replicated state, so clients need not reload scripts after a
 * failover.
 *
 * <p>Clients that embed values in their scripts send a new script with every call. The cache is
 * therefore bounded and evicts the script least recently used in the log. A client that calls an
 * evicted script gets NOSCRIPT and sends the source again. Users of SCRIPT LOAD may not expect
 * that, so from feature level 4 on their scripts are evicted last.
 *
 * <p>Compiled code can be many times larger than its source, so it is cached only for the most
 * recently used scripts. Invariant: these are a suffix of the LRU order whose code fits in {@link
 * #MAX_CODE_BYTES}. It is the longest one unless there are loaded scripts, and then snapshots
 * record its length. All replicas therefore agree on which calls must compile, and charge them
 * equally.
 *
 * <p>From feature level 6 on, a small heap {@linkplain #limit limits} the loaded sources, the other
 * sources and the code further. Snapshots then always record the suffix's length.
 */
final class ScriptCache implements SnapshotHeaderSection {
  /** Maximum number of scripts. This limit and the next must be equal on all replicas. */
  static final int MAX_SCRIPTS = 4096;

  /** Maximum total source size. A single script may exceed it. */
  static final long MAX_SOURCE_BYTES = 8 << 20;

  /** Maximum total size of cached compiled code. */
  static final long MAX_CODE_BYTES = 8 << 20;

  /** Loaded scripts leave room for this many others: as many as Redis keeps for EVAL. */
  static final int MIN_EVAL_SCRIPTS = 500;

  /** The least {@link #limit}. It holds two scripts of the maximum size. */
  private static final long MIN_LIMIT_BYTES = 1 << 20;

  /** Not replicated. */
  final LocalScripts local = new LocalScripts();

  /** Scripts by SHA1, least recently used first. */
  private final SequencedMap<String, Script> scripts = new LinkedHashMap<>();

  /** The cached code, in the same order. */
  private final SequencedMap<String, Script.Compiled> cache = new LinkedHashMap<>();

  /** The digests of the scripts from SCRIPT LOAD. */
  private final Set<String> loaded = new LinkedHashSet<>();

  private long loadedBytes;
  private long bytes;
  private long codeBytes;

  /** See {@link #limit}; 0 until it is first set. */
  private long limitBytes;

  /** Keeps the cache's three parts together within what one command may store. */
  void limit(long growthBytes) {
    limitBytes = Math.clamp(growthBytes / 3, MIN_LIMIT_BYTES, MAX_SOURCE_BYTES);
    trimCode(scripts.size());
  }

  private boolean isLimited() {
    return limitBytes > 0 && limitBytes < MAX_SOURCE_BYTES;
  }

  /** Returns the script with this lowercase SHA1, or null. */
  @Nullable Script find(String sha1) {
    return scripts.get(sha1);
  }

  boolean containsAll(Collection<String> digests) {
    return scripts.keySet().containsAll(digests);
  }

  /** The script's code, or null if it is not cached. */
  Script.@Nullable Compiled cached(Script script) {
    return cache.get(script.sha1());
  }

  /** Adds a script that is known to compile. */
  void add(byte[] text, boolean isLoaded) {
    Script script = new Script(text);
    Script.Compiled code = cached(script);
    use(script, code != null || script.isTooLong() ? code : script.compile());
    if (isLoaded) {
      markLoaded(script);
    }
  }

  /** Records that SCRIPT LOAD has named this cached script. Above the limit, it replaces others. */
  void markLoaded(Script script) {
    long maxBytes = isLimited() ? Math.max(limitBytes, loadedBytes) : Long.MAX_VALUE;
    loadedBytes += loaded.add(script.sha1()) ? script.text().length : 0;
    while (loadedBytes > maxBytes && loaded.size() > 1) {
      evictFirst(this::isLoaded);
    }
  }

  boolean isLoaded(Script script) {
    return loaded.contains(script.sha1());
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
      local.remove(script.sha1());
      bytes += script.text().length;
      while (scripts.size() > MAX_SCRIPTS || (bytes > MAX_SOURCE_BYTES && scripts.size() > 1)) {
        boolean keepsLoaded =
            scripts.size() - loaded.size() > MIN_EVAL_SCRIPTS
                || bytes - loadedBytes > MAX_SOURCE_BYTES / 2;
        evictFirst(each -> !keepsLoaded || !isLoaded(each));
      }
      while (isLimited()
          && bytes - loadedBytes > limitBytes
          && scripts.size() - loaded.size() > 1) {
        evictFirst(each -> !isLoaded(each));
      }
    }
    trimCode(scripts.size());
  }

  private void evictFirst(Predicate<Script> condition) {
    Script oldest = scripts.values().stream().filter(condition).findFirst().orElseThrow();
    scripts.remove(oldest.sha1());
    bytes -= oldest.text().length;
    loadedBytes -= loaded.remove(oldest.sha1()) ? oldest.text().length : 0;
    Script.Compiled code = cache.remove(oldest.sha1());
    codeBytes -= code == null ? 0 : code.bytes();
  }

  private void trimCode(int maxScripts) {
    while (codeBytes > (isLimited() ? limitBytes : MAX_CODE_BYTES) || cache.size() > maxScripts) {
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

  /** The approximate memory of all sources and code. */
  long memoryBytes() {
    return bytes + codeBytes + scripts.size() * Script.OVERHEAD_BYTES + local.memoryBytes();
  }

  /** Returns the action that restores the current scripts and their order. */
  Runnable saveForUndo() {
    Map<String, Script> savedScripts = new LinkedHashMap<>(scripts);
    Map<String, Script.Compiled> savedCode = new LinkedHashMap<>(cache);
    List<String> savedLoaded = List.copyOf(loaded);
    long savedLoadedBytes = loadedBytes;
    long savedBytes = bytes;
    long savedCodeBytes = codeBytes;
    return () -> {
      clear();
      scripts.putAll(savedScripts);
      cache.putAll(savedCode);
      loaded.addAll(savedLoaded);
      loadedBytes = savedLoadedBytes;
      bytes = savedBytes;
      codeBytes = savedCodeBytes;
    };
  }

  /** Removes all scripts. */
  void clear() {
    scripts.clear();
    local.clear();
    loaded.clear();
    loadedBytes = 0;
    bytes = 0;
    clearCache();
  }

  private void clearCache() {
    cache.clear();
    codeBytes = 0;
  }

  @Override
  public void save(ShardHead.Builder header) {
    if (limitBytes > 0) {
      header.setScriptLimitBytes(limitBytes).setCompiledScripts(cache.size());
    }
    for (Script script : scripts.values()) {
      if (isLoaded(script)) {
        header.addLoadedScripts(header.getScriptsCount()).setCompiledScripts(cache.size());
      }
      header.addScripts(UnsafeByteOperations.unsafeWrap(script.text()));
    }
  }

  @Override
  public void restore(ShardHead header) {
    Set<Integer> positions = new TreeSet<>(header.getLoadedScriptsList());
    for (int i = 0; i < header.getScriptsCount(); i++) {
      add(header.getScripts(i).toByteArray(), positions.contains(i));
    }
    limitBytes = header.getScriptLimitBytes();
    if (limitBytes > 0 || !loaded.isEmpty()) {
      trimCode(header.getCompiledScripts());
    }
  }
}
