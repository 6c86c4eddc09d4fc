package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.List;
import java.util.function.Function;

/**
 * The cluster's function libraries as replicated through the shard's log, versioned by the metadata
 * group.
 */
final class ShardLibraries implements SnapshotHeaderSection {
  /** Has no changes between items, so it is not part of a snapshot. */
  final TransactionLibraries inTransaction = new TransactionLibraries(this);

  /** Not replicated: every compiler gives the same code. */
  Function<List<ByteString>, LibrarySet> compiler = LibrarySet::of;

  private long version;
  private List<ByteString> texts = List.of();
  private long sourceBytes;
  private LibrarySet set = LibrarySet.EMPTY;
  private boolean compiled = true;

  long version() {
    return version;
  }

  /**
   * Compiles lazily, within the first command that needs the libraries, so that log replay skips
   * versions that were never called.
   */
  LibrarySet set() {
    if (!compiled) {
      set = compiler.apply(texts);
      compiled = true;
    }
    return set;
  }

  long sourceBytes() {
    return sourceBytes;
  }

  List<ByteString> texts() {
    return texts;
  }

  /** Shares the compiled libraries of another state. */
  void copyFrom(ShardLibraries other) {
    set = other.set();
    texts = other.texts;
  }

  /** Replaces all libraries if this version is newer. */
  void replace(long newVersion, List<ByteString> newTexts) {
    if (newVersion > version) {
      version = newVersion;
      texts = newTexts;
      sourceBytes = texts.stream().mapToLong(ByteString::size).sum();
      set = LibrarySet.EMPTY; // An idle replica must not retain an outdated version.
      compiled = false;
    }
  }

  @Override
  public void save(ShardHead.Builder header) {
    header.setLibrariesVersion(version).addAllLibraries(texts);
  }

  @Override
  public void restore(ShardHead header) {
    replace(header.getLibrariesVersion(), header.getLibrariesList());
  }
}
