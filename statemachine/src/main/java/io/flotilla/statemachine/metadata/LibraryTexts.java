package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataState;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.NavigableMap;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The function libraries in the metadata: names and sources. The sources are opaque here. */
final class LibraryTexts {
  final NavigableMap<String, Library> byName = new TreeMap<>();
  private final SequencedMap<String, Library> deleted = new LinkedHashMap<>();
  private long version;

  /** The index of the entry that last replaced the libraries. */
  long version() {
    return version;
  }

  /** Whether the stored libraries are exactly these. */
  boolean matches(List<Library> all) {
    return all.size() == byName.size() && all.stream().allMatch(this::has);
  }

  private boolean has(Library library) {
    Library current = byName.get(library.getName());
    return current != null && current.getCode().equals(library.getCode());
  }

  /** Replaces all libraries. An unchanged library keeps its version. */
  void replace(long index, List<Library> all) {
    Set<String> removed = new TreeSet<>(byName.keySet());
    for (Library library : all) {
      removed.remove(library.getName());
      deleted.remove(library.getName());
      if (!has(library)) {
        byName.put(library.getName(), library.toBuilder().setVersion(index).build());
      }
    }
    for (String name : removed) {
      byName.remove(name);
      deleted.put(name, Library.newBuilder().setName(name).setVersion(index).build());
      if (deleted.size() > MetadataLimits.MAX_DELETED_LIBRARIES) {
        deleted.pollFirstEntry();
      }
    }
    version = index;
  }

  void save(MetadataState.Builder state) {
    state
        .addAllLibraries(byName.values())
        .addAllDeletedLibraries(deleted.values())
        .setLibrariesVersion(version);
  }

  void restore(MetadataState state) {
    state.getLibrariesList().forEach(library -> byName.put(library.getName(), library));
    state.getDeletedLibrariesList().forEach(library -> deleted.put(library.getName(), library));
    version = state.getLibrariesVersion();
  }
}
