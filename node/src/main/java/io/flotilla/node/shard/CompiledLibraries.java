package io.flotilla.node.shard;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.WeakHashMap;

/**
 * Lets all replicas and coordinators in a process share one compiled copy of each function library.
 * A library is immutable and depends only on its source, so sharing it changes no result.
 * Thread-safe.
 */
public final class CompiledLibraries {
  /** Each key is the source that its library holds, so both are collected together. */
  private static final Map<ByteString, WeakReference<FunctionLibrary>> IN_USE = new WeakHashMap<>();

  private CompiledLibraries() {}

  /** Like {@link FunctionLibrary#FunctionLibrary}, but returns an equal library that is in use. */
  public static FunctionLibrary of(ByteString text) {
    synchronized (IN_USE) {
      WeakReference<FunctionLibrary> known = IN_USE.get(text);
      FunctionLibrary library = known == null ? null : known.get();
      if (library != null) {
        return library;
      }
    }
    FunctionLibrary library = new FunctionLibrary(text);
    synchronized (IN_USE) {
      IN_USE.remove(text);
      IN_USE.put(text, new WeakReference<>(library));
    }
    return library;
  }
}
