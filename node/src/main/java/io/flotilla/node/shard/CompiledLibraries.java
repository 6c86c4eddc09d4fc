package io.flotilla.node.shard;

import com.google.protobuf.ByteString;
import io.flotilla.node.heap.WeakCache;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.List;

/**
 * Lets all replicas and coordinators in a process share one compiled copy of the function
 * libraries. A library is immutable and depends only on its source, so sharing it changes no
 * result. Thread-safe.
 */
public final class CompiledLibraries {
  private static final WeakCache<ByteString, FunctionLibrary> LIBRARIES =
      new WeakCache<>(FunctionLibrary::new, FunctionLibrary::text);

  private static final WeakCache<List<ByteString>, LibrarySet> SETS =
      new WeakCache<>(texts -> LibrarySet.of(texts, CompiledLibraries::of), LibrarySet::texts);

  private CompiledLibraries() {}

  /** Like {@link FunctionLibrary#FunctionLibrary}, but returns an equal library that is in use. */
  public static FunctionLibrary of(ByteString text) {
    return LIBRARIES.get(text);
  }

  /** The same for a set of libraries. */
  public static LibrarySet setOf(List<ByteString> texts) {
    return SETS.get(texts);
  }
}
