package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The scripts that EVAL_RO has run on this replica, and that the replicated {@link ScriptCache}
 * lacks. Only commands outside the log may see them. A leader passes them on to its log.
 *
 * <p>Confined to the shard loop.
 */
public final class LocalScripts {
  /** Holds several scripts of the maximum size. */
  private static final long MAX_BYTES = 2 << 20;

  /** Least recently used first. */
  private final SequencedMap<String, Script> scripts = new LinkedHashMap<>();

  /** Those that have been used since {@link #takeUnproposed} last returned them. */
  private final SequencedMap<String, Script> unproposed = new LinkedHashMap<>();

  private long bytes;

  LocalScripts() {}

  @Nullable Script find(String sha1) {
    return scripts.get(sha1);
  }

  void use(Script script) {
    unproposed.put(script.sha1(), script);
    if (scripts.putLast(script.sha1(), script) == null) {
      bytes += script.text().length;
    }
    while (scripts.size() > ScriptCache.MIN_EVAL_SCRIPTS || bytes > MAX_BYTES) {
      remove(scripts.firstEntry().getKey());
    }
  }

  /** Returns the sources for the next log entry, which together are no longer than one script. */
  public List<ByteString> takeUnproposed() {
    List<ByteString> texts = new ArrayList<>();
    long taken = 0;
    while (!unproposed.isEmpty()) {
      taken += unproposed.firstEntry().getValue().text().length;
      if (taken > Compiler.MAX_TEXT_BYTES && !texts.isEmpty()) {
        break;
      }
      texts.add(UnsafeByteOperations.unsafeWrap(unproposed.pollFirstEntry().getValue().text()));
    }
    return texts;
  }

  long memoryBytes() {
    return bytes + scripts.size() * Script.OVERHEAD_BYTES;
  }

  void remove(String sha1) {
    unproposed.remove(sha1);
    Script removed = scripts.remove(sha1);
    bytes -= removed == null ? 0 : removed.text().length;
  }

  void clear() {
    scripts.clear();
    unproposed.clear();
    bytes = 0;
  }
}
