package io.flotilla.statemachine.apply;

import com.google.protobuf.ByteString;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.util.List;

/**
 * The cluster's libraries of functions as the shard's log has brought them, under the version of
 * the metadata group.
 */
final class ShardLibraries implements HeadPart {
  private long version;
  private List<ByteString> texts = List.of();
  private LibrarySet set = LibrarySet.EMPTY;
  private boolean compiled = true;

  long version() {
    return version;
  }

  /**
   * Compiled when first asked for, within a command: so a replay passes quickly over versions that
   * nobody has called.
   */
  LibrarySet set() {
    if (!compiled) {
      set = set.changedTo(texts);
      compiled = true;
    }
    return set;
  }

  /** Takes these in the place of all, if they are newer. */
  void replace(long newVersion, List<ByteString> newTexts) {
    if (newVersion > version) {
      version = newVersion;
      texts = newTexts;
      compiled = false;
    }
  }

  @Override
  public void save(ShardHead.Builder head) {
    head.setLibrariesVersion(version).addAllLibraries(texts);
  }

  @Override
  public void restore(ShardHead head) {
    replace(head.getLibrariesVersion(), head.getLibrariesList());
  }
}
