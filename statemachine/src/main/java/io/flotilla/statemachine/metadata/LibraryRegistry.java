package io.flotilla.statemachine.metadata;

import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.PutLibrary;
import io.flotilla.proto.metadata.ReplaceLibraries;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.NavigableMap;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** The function libraries in the metadata: names and sources. The sources are opaque here. */
final class LibraryRegistry {
  private final ApplyResultFactory results;
  private final NavigableMap<String, Library> byName = new TreeMap<>();
  private final SequencedMap<String, Library> deleted = new LinkedHashMap<>();

  /** The index of the entry that last replaced the libraries. */
  private long version;

  LibraryRegistry(ApplyResultFactory results) {
    this.results = results;
  }

  ApplyResult put(long index, PutLibrary request) {
    String error = MetadataRules.validateLibrary(request);
    if (error != null) {
      return results.invalid(error);
    }
    Library current = byName.get(request.getName());
    boolean same =
        request.hasCode()
            ? current != null && current.getCode().equals(request.getCode())
            : current == null;
    if (same) {
      return results.already();
    }
    if (request.getIfLibraryVersion() != 0
        && (current == null || request.getIfLibraryVersion() != current.getVersion())) {
      return results.conflict(
          "the library has changed since version " + request.getIfLibraryVersion());
    }
    if (current == null && byName.size() >= MetadataLimits.MAX_OBJECTS) {
      return results.conflict(
          "too many libraries: the limit is " + MetadataLimits.MAX_OBJECTS + "; delete one first");
    }
    if (request.hasCode()) {
      byName.put(
          request.getName(),
          Library.newBuilder()
              .setName(request.getName())
              .setCode(request.getCode())
              .setVersion(index)
              .build());
    } else {
      byName.remove(request.getName());
    }
    return results.applied(index);
  }

  ApplyResult replaceAll(long index, ReplaceLibraries request) {
    String error = MetadataRules.validateLibraries(request.getLibrariesList());
    if (error != null) {
      return results.invalid(error);
    }
    if (matches(request.getLibrariesList())) {
      return results.already();
    }
    if (request.getIfLibrariesVersion() != version) {
      return results.conflict(
          "the libraries have changed since version " + request.getIfLibrariesVersion());
    }
    replace(index, request.getLibrariesList());
    return results.applied(index);
  }

  /** Whether the stored libraries are exactly these. */
  private boolean matches(List<Library> all) {
    return all.size() == byName.size() && all.stream().allMatch(this::has);
  }

  private boolean has(Library library) {
    Library current = byName.get(library.getName());
    return current != null && current.getCode().equals(library.getCode());
  }

  /** Replaces all libraries. An unchanged library keeps its version. */
  private void replace(long index, List<Library> all) {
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
