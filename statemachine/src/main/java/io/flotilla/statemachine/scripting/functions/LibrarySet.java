package io.flotilla.statemachine.scripting.functions;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Libraries among which no name of a function occurs twice. Immutable; any thread. */
public final class LibrarySet {
  /** No libraries. */
  public static final LibrarySet EMPTY = new LibrarySet(List.of());

  /** A function, and the library that has it. */
  public record Found(FunctionLibrary library, RegisteredFunction function) {}

  private final SortedMap<String, FunctionLibrary> libraries = new TreeMap<>();
  private final SortedMap<String, Found> functions = new TreeMap<>();

  private LibrarySet(List<FunctionLibrary> all) {
    all.forEach(library -> libraries.put(library.name(), library));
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
   * The set of these texts; those that this one has are not compiled again.
   *
   * @throws CommandException if one is no library, or two have a function of one name
   */
  public LibrarySet changedTo(List<ByteString> texts) {
    Map<ByteString, FunctionLibrary> known = new LinkedHashMap<>();
    libraries.values().forEach(library -> known.put(library.text(), library));
    return new LibrarySet(
        texts.stream().map(text -> known.computeIfAbsent(text, FunctionLibrary::new)).toList());
  }

  /**
   * With these, in the place of any of their names.
   *
   * @throws CommandException if two would have a function of one name
   */
  public LibrarySet with(List<FunctionLibrary> more) {
    List<FunctionLibrary> all = new ArrayList<>(libraries.values());
    all.addAll(more);
    return new LibrarySet(all);
  }

  /** Without the library of this name. */
  public LibrarySet without(String name) {
    return new LibrarySet(all().stream().filter(library -> !library.name().equals(name)).toList());
  }

  /** In the order of their names. */
  public List<FunctionLibrary> all() {
    return List.copyOf(libraries.values());
  }

  /** Their texts, in the same order. */
  public List<ByteString> texts() {
    return all().stream().map(FunctionLibrary::text).toList();
  }

  /** The library of this name, or null. */
  public @Nullable FunctionLibrary library(String name) {
    return libraries.get(name);
  }

  /** The function of this name in any case, or null. */
  public @Nullable Found function(byte[] name) {
    return functions.get(RegisteredFunction.key(Ascii.text(name)));
  }

  /** How many functions all have. */
  public int functionCount() {
    return functions.size();
  }
}
