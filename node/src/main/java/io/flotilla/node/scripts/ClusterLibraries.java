package io.flotilla.node.scripts;

import com.google.protobuf.ByteString;
import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.errands.MetadataEdits;
import io.flotilla.node.errands.Patience;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.ReplaceLibraries;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.MetadataLimits;
import io.flotilla.statemachine.metadata.Verdict;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The cluster's libraries of functions, read and changed from this node.
 *
 * <pre>
 *   read behind a barrier ─▶ compile, check ─▶ compare-and-set in the metadata ─▶ each shard's leader feeds its log
 *            ▲                                        │                                      │
 *            └──────── somebody else was first ───────┘                 all have applied it: the caller goes on
 * </pre>
 *
 * <p><b>Clients tell every node.</b> In Redis each node has libraries of its own, so cluster
 * clients send FUNCTION LOAD and DELETE to all, and fail if one refuses. Here the first node does
 * it for all. The others find it done, and agree, once each: to say the same to one node twice is
 * refused as in Redis.
 *
 * <p>Calls block. Whatever goes wrong is thrown as a {@link CommandException}.
 */
final class ClusterLibraries {
  /** Every shard holds the compiled libraries, and dense code is 30 times the size of its text. */
  private static final long MAX_CODE_BYTES = 8 << 20;

  /** The feature level that brought scripts and functions. */
  static final int LEVEL = 2;

  /**
   * What becomes of the libraries that are there when others are loaded; FUNCTION RESTORE's words.
   */
  enum Policy {
    APPEND,
    REPLACE,
    FLUSH
  }

  private record Compiled(long version, LibrarySet set) {}

  private final ClusterReach cluster;
  private final MetadataEdits edits;
  private final Duration timeout;

  /** Changes at this node take turns, where they would else undo each other's compare-and-set. */
  private final ReentrantLock turn = new ReentrantLock(true);

  /**
   * The version of each library, present or deleted, that a client has asked this node for. Under
   * {@link #turn}.
   */
  private final Map<String, Long> askedHere = new HashMap<>();

  private volatile Compiled compiled = new Compiled(0, LibrarySet.EMPTY);

  /**
   * A version that every shard was seen to have: applications load the same library at each start.
   */
  private volatile long everywhere;

  /** The libraries of this cluster, where each call has so much time. */
  ClusterLibraries(ClusterReach cluster, Duration timeout) {
    this.cluster = cluster;
    this.edits = new MetadataEdits(cluster);
    this.timeout = timeout;
  }

  /** Compiles libraries that are to be loaded. */
  static List<FunctionLibrary> compile(List<byte[]> texts) {
    checkSize(texts.size(), texts.stream().mapToLong(text -> text.length).sum());
    return texts.stream().map(text -> new FunctionLibrary(ByteString.copyFrom(text))).toList();
  }

  private static void checkSize(int count, long bytes) {
    if (count > MetadataLimits.MAX_LIBRARIES || bytes > MetadataLimits.MAX_LIBRARY_BYTES) {
      throw new CommandException(
          "ERR a cluster has at most "
              + MetadataLimits.MAX_LIBRARIES
              + " libraries, with "
              + MetadataLimits.MAX_LIBRARY_BYTES
              + " bytes of code in all");
    }
  }

  /** Whether the cluster is known to be at a feature level without scripts and functions. */
  boolean areNotYet() {
    MetadataState metadata = cluster.metadata();
    return metadata.getVersion() != 0 && metadata.getFeatureLevel() < LEVEL;
  }

  /** The libraries, with every change that was acknowledged anywhere. */
  LibrarySet read() {
    return areNotYet() ? LibrarySet.EMPTY : setOf(edits.newest(new Patience(timeout)));
  }

  /**
   * Loads libraries, all or none.
   *
   * @param exists the error for one whose name is taken, by that name
   */
  void load(List<FunctionLibrary> libraries, Policy policy, UnaryOperator<String> exists) {
    change(
        libraries.stream().map(FunctionLibrary::name).toList(),
        (set, doneElsewhere) -> {
          for (FunctionLibrary library : libraries) {
            FunctionLibrary there = set.library(library.name());
            if (policy == Policy.APPEND
                && there != null
                && !(there.text().equals(library.text()) && doneElsewhere.test(library.name()))) {
              throw new CommandException(exists.apply(library.name()));
            }
          }
          LibrarySet wanted = (policy == Policy.FLUSH ? LibrarySet.EMPTY : set).with(libraries);
          if (wanted.all().stream().mapToLong(FunctionLibrary::codeBytes).sum() > MAX_CODE_BYTES) {
            throw new CommandException(
                "ERR the libraries of a cluster may compile to "
                    + MAX_CODE_BYTES
                    + " bytes in all");
          }
          return wanted;
        });
  }

  void delete(String name) {
    change(
        List.of(name),
        (set, doneElsewhere) -> {
          if (set.library(name) == null && !doneElsewhere.test(name)) {
            throw new CommandException("ERR Library not found");
          }
          return set.without(name);
        });
  }

  void flush() {
    if (!areNotYet()) {
      change(List.of(), (set, doneElsewhere) -> LibrarySet.EMPTY);
    }
  }

  /** A change; it is worked out again if another came between. */
  @FunctionalInterface
  interface Edit {
    /**
     * What the libraries are to be.
     *
     * @param doneElsewhere whether the last load or deletion of a name was asked of other nodes
     *     only
     */
    LibrarySet of(LibrarySet set, Predicate<String> doneElsewhere);
  }

  /** Makes a change that was asked for by these names, and waits until every shard has it. */
  void change(List<String> names, Edit edit) {
    Patience patience = new Patience(timeout);
    turn.lock(); // whoever is before has an earlier deadline
    try {
      if (!patience.until(() -> commit(names, edit, patience))) {
        throw new CommandException("TIMEOUT outcome unknown: others keep changing the libraries");
      }
    } finally {
      turn.unlock();
    }
    MetadataState after = cluster.metadata();
    long version = after.getLibrariesVersion();
    if (version > everywhere) {
      patience.untilEachShard(
          cluster::metadata, shard -> cluster.librariesVersion(shard) >= version);
      everywhere = version;
    }
  }

  /** One attempt; false if somebody else was first. */
  private boolean commit(List<String> names, Edit edit, Patience patience) {
    MetadataState before = edits.newest(patience);
    if (before.getFeatureLevel() < LEVEL) {
      throw new CommandException("ERR functions come with 'flotilla upgrade finalize'");
    }
    Map<String, Long> versions = versions(before);
    LibrarySet wanted =
        edit.of(
            setOf(before),
            name ->
                versions.containsKey(name)
                    && !Objects.equals(versions.get(name), askedHere.get(name)));
    Verdict verdict =
        wanted.texts().equals(texts(before))
            ? new Verdict.Already(before.getVersion())
            : propose(wanted, before.getLibrariesVersion(), patience);
    if (verdict == null) {
      return false;
    }
    Map<String, Long> after = versions(cluster.metadata());
    askedHere.keySet().retainAll(after.keySet());
    after.forEach((name, version) -> {
      if (names.contains(name)
          || (verdict instanceof Verdict.Applied && version == verdict.version())) {
        askedHere.put(name, version);
      }
    });
    return true;
  }

  private @Nullable Verdict propose(LibrarySet wanted, long ifVersion, Patience patience) {
    List<FunctionLibrary> all = wanted.all();
    checkSize(all.size(), all.stream().mapToLong(library -> library.text().size()).sum());
    ReplaceLibraries.Builder replace =
        ReplaceLibraries.newBuilder().setIfLibrariesVersion(ifVersion);
    all.forEach(library ->
        replace.addLibraries(Library.newBuilder().setName(library.name()).setCode(library.text())));
    return edits.commit(MetadataEntry.newBuilder().setReplaceLibraries(replace).build(), patience);
  }

  private LibrarySet setOf(MetadataState metadata) {
    Compiled last = compiled;
    if (last.version() != metadata.getLibrariesVersion()) {

      last = new Compiled(metadata.getLibrariesVersion(), last.set().changedTo(texts(metadata)));
      compiled = last;
    }
    return last.set();
  }

  private static List<ByteString> texts(MetadataState metadata) {
    return metadata.getLibrariesList().stream().map(Library::getCode).toList();
  }

  private static Map<String, Long> versions(MetadataState metadata) {
    Map<String, Long> versions = new HashMap<>();
    Stream.concat(metadata.getLibrariesList().stream(), metadata.getDeletedLibrariesList().stream())
        .forEach(library -> versions.put(library.getName(), library.getVersion()));
    return versions;
  }
}
