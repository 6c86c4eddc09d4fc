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

/** The libraries of functions in the metadata: names and texts, which nothing here reads. */
final class LibraryTexts {
  final NavigableMap<String, Library> byName = new TreeMap<>();
  private final SequencedMap<String, Library> deleted = new LinkedHashMap<>();
  private long version;

  /** The index of the entry that replaced them last. */
  long version() {
    return version;
  }

  /** Whether it has these and no others. */
  boolean are(List<Library> all) {
    return all.size() == byName.size() && all.stream().allMatch(this::has);
  }

  private boolean has(Library library) {
    Library now = byName.get(library.getName());
    return now != null && now.getCode().equals(library.getCode());
  }

  /** Takes these in the place of all; one that stays as it is keeps its version. */
  void replace(long index, List<Library> all) {
    Set<String> gone = new TreeSet<>(byName.keySet());
    for (Library library : all) {
      gone.remove(library.getName());
      deleted.remove(library.getName());
      if (!has(library)) {
        byName.put(library.getName(), library.toBuilder().setVersion(index).build());
      }
    }
    for (String name : gone) {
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
