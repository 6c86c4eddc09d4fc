package io.flotilla.statemachine.scripting.functions;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A set of function libraries in which function names are unique. Immutable and thread-safe. */
public final class LibrarySet {
  /** Every shard holds the compiled libraries, and dense code is 30 times the size of its text. */
  public static final long MAX_CODE_BYTES = 8 << 20;

  /** No libraries. */
  public static final LibrarySet EMPTY = new LibrarySet(List.of());

  /** A function and its library. */
  public record Found(FunctionLibrary library, RegisteredFunction function) {}

  private final SortedMap<String, FunctionLibrary> libraries = new TreeMap<>();
  private final SortedMap<String, Found> functions = new TreeMap<>();
  private final List<ByteString> texts;

  private LibrarySet(List<FunctionLibrary> all) {
    all.forEach(library -> libraries.put(library.name(), library));
    texts = libraries.values().stream().map(FunctionLibrary::text).toList();
    for (FunctionLibrary library : libraries.values()) {
      for (RegisteredFunction function : library.functions()) {
        if (functions.put(RegisteredFunction.key(function.name()), new Found(library, function))
            != null) {
          throw new CommandException("ERR Function " + function.name() + " already exists");
        }
      }
    }
  }

  /**
   * Compiles the set for these sources.
   *
   * @throws CommandException if a source is not a valid library, or a function name is duplicated
   */
  public static LibrarySet of(List<ByteString> texts) {
    return of(texts, FunctionLibrary::new);
  }

  /** The same with a compiler that may return a shared library. */
  public static LibrarySet of(
      List<ByteString> texts, Function<ByteString, FunctionLibrary> compiler) {
    return new LibrarySet(texts.stream().map(compiler).toList());
  }

  /**
   * Returns a set with these libraries added, replacing any with the same name.
   *
   * @throws CommandException if a function name would be duplicated
   */
  public LibrarySet with(List<FunctionLibrary> added) {
    List<FunctionLibrary> all = new ArrayList<>(libraries.values());
    all.addAll(added);
    return new LibrarySet(all);
  }

  /** Returns a set without the named library. */
  public LibrarySet without(String name) {
    return new LibrarySet(all().stream().filter(library -> !library.name().equals(name)).toList());
  }

  /** All libraries, sorted by name. */
  public List<FunctionLibrary> all() {
    return List.copyOf(libraries.values());
  }

  /** The source code of all libraries, sorted by library name. */
  public List<ByteString> texts() {
    return texts;
  }

  /** Returns the named library, or null. */
  public @Nullable FunctionLibrary library(String name) {
    return libraries.get(name);
  }

  /** Returns the named function, ignoring case, or null. */
  public @Nullable Found function(byte[] name) {
    return functions.get(RegisteredFunction.key(Ascii.text(name)));
  }

  /** The heap size of all compiled code. */
  public long codeBytes() {
    return libraries.values().stream().mapToLong(FunctionLibrary::codeBytes).sum();
  }

  /** An upper bound on its heap, without the sources. */
  public long heapBytes() {
    return libraries.values().stream().mapToLong(FunctionLibrary::heapBytes).sum();
  }

  /** The total number of functions. */
  public int functionCount() {
    return functions.size();
  }
}
