package io.flotilla.node.heap;

import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.function.Function;

/**
 * Lets all holders share one parsed form of a source, so that it needs only one reservation. A form
 * is dropped once no holder is left. Thread-safe.
 *
 * @param <S> an immutable source
 * @param <P> its immutable parsed form
 */
public final class WeakCache<S, P> {
  private final Function<S, P> parser;
  private final Function<P, S> sourceOf;
  private final Map<S, WeakReference<P>> inUse = new WeakHashMap<>();

  /**
   * Creates an empty cache.
   *
   * @param sourceOf returns the instance that the form retains, so that both are collected together
   */
  public WeakCache(Function<S, P> parser, Function<P, S> sourceOf) {
    this.parser = parser;
    this.sourceOf = sourceOf;
  }

  /** Returns the form that is in use, or else parses the source without holding a lock. */
  public P get(S source) {
    synchronized (inUse) {
      WeakReference<P> known = inUse.get(source);
      P parsed = known == null ? null : known.get();
      if (parsed != null) {
        return parsed;
      }
    }
    P parsed = parser.apply(source);
    S retained = sourceOf.apply(parsed);
    synchronized (inUse) {
      WeakReference<P> concurrent = inUse.get(retained);
      P first = concurrent == null ? null : concurrent.get();
      if (first != null) {
        return first;
      }
      inUse.remove(retained);
      inUse.put(retained, new WeakReference<>(parsed));
    }
    return parsed;
  }
}
