package io.flotilla.node.scripts;

import com.google.protobuf.ByteString;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.shard.CompiledLibraries;
import io.flotilla.node.work.Computation;
import io.flotilla.proto.metadata.Library;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.ReplaceLibraries;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.ApplyResult;
import io.flotilla.statemachine.metadata.MetadataLimits;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.RestoreMeter;
import io.flotilla.statemachine.scripting.functions.FunctionLibrary;
import io.flotilla.statemachine.scripting.functions.LibrarySet;
import io.flotilla.statemachine.settings.MigrationFence;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads and changes the cluster's function libraries from this node.
 *
 * <pre>
 *   read behind a barrier ─▶ compile, check ─▶ compare-and-set in the metadata ─▶ each shard's leader logs the change
 *            ▲                                        │                                      │
 *            └──────── conflicting change ────────────┘                 all have applied it: the call returns
 * </pre>
 *
 * <p><b>Clients send to every node.</b> In Redis each node has its own libraries, so cluster
 * clients send FUNCTION LOAD and DELETE to all nodes and fail if one rejects the command. Here the
 * first node makes the change for the whole cluster. Each other node finds it already done and
 * reports success once; repeating the command on the same node is rejected, as in Redis. Plain
 * clients see one server, so their repetitions are always rejected.
 *
 * <p>Calls block unless noted. Failures are thrown as {@link CommandException}.
 */
final class ClusterLibraries {
  /**
   * How existing libraries are treated when others are loaded; the policies of FUNCTION RESTORE.
   */
  enum Policy {
    APPEND,
    REPLACE,
    FLUSH
  }

  private record Compiled(long version, LibrarySet set) {}

  private record Change(List<String> names, Edit edit) {}

  private final ClusterAccess cluster;
  private final MetadataEditor editor;
  private final Duration timeout;
  private final int migrationRun;

  /** Serializes changes on this node, which would otherwise fail each other's compare-and-set. */
  private final ReentrantLock changeLock = new ReentrantLock(true);

  /**
   * For each present or deleted library, the version that a client has requested through this node.
   * Guarded by {@link #changeLock}.
   */
  private final Map<String, Long> requestedHere = new HashMap<>();

  private volatile Compiled compiled = new Compiled(0, LibrarySet.EMPTY);

  /** The latest background compilation. Guarded by this. */
  private CompletableFuture<LibrarySet> compilation =
      CompletableFuture.completedFuture(LibrarySet.EMPTY);

  /**
   * A version known to be on every shard. Cached because applications reload the same library on
   * every start.
   */
  private volatile long versionOnAllShards;

  /** Creates an instance with the given timeout per call. */
  ClusterLibraries(ClusterAccess cluster, Duration timeout) {
    this(cluster, timeout, 0);
  }

  /** Creates an instance whose changes belong to this run of a live migration, unless it is 0. */
  ClusterLibraries(ClusterAccess cluster, Duration timeout, int migrationRun) {
    this.migrationRun = migrationRun;
    this.cluster = cluster;
    this.editor = new MetadataEditor(cluster);
    this.timeout = timeout;
  }

  ClusterAccess cluster() {
    return cluster;
  }

  /** The libraries of that cluster, which is this one or the copy of a trial. */
  ClusterLibraries of(ClusterAccess target) {
    return target.equals(cluster) ? this : new ClusterLibraries(target, timeout, migrationRun);
  }

  int featureLevel() {
    return cluster.metadata().getFeatureLevel();
  }

  /** Compiles libraries before loading them. */
  static List<FunctionLibrary> compile(List<byte[]> texts) {
    checkSize(texts.size(), texts.stream().mapToLong(text -> text.length).sum());
    return Computation.call(() -> {
      List<FunctionLibrary> libraries = new ArrayList<>();
      long codeBytes = 0;
      for (byte[] text : texts) {
        libraries.add(CompiledLibraries.of(ByteString.copyFrom(text)));
        codeBytes += libraries.getLast().codeBytes();
        checkCodeSize(codeBytes);
      }
      return libraries;
    });
  }

  /** Returns the sources in a FUNCTION DUMP payload, and expands none beyond the limits. */
  static List<byte[]> sourcesOf(byte[] payload) {
    return DumpPayload.libraries(
        payload,
        new RestoreMeter() {
          private int count;
          private long totalBytes;

          @Override
          public void stored(long bytes) {
            totalBytes += bytes;
            checkSize(++count, totalBytes);
          }

          @Override
          public void unpacked(long bytes) {}

          @Override
          public void repeated(long bytes, boolean storedAgain) {}
        });
  }

  /** Throws if a cluster cannot have these libraries together. */
  static void checkLimits(LibrarySet set) {
    checkSize(set.all().size(), set.texts().stream().mapToLong(ByteString::size).sum());
    checkCodeSize(set.codeBytes());
  }

  private static void checkCodeSize(long codeBytes) {
    if (codeBytes > LibrarySet.MAX_CODE_BYTES) {
      throw CommandException.ofLimit(
          "ERR the compiled size of all function libraries must not exceed "
              + LibrarySet.MAX_CODE_BYTES
              + " bytes");
    }
  }

  private static void checkSize(int count, long bytes) {
    if (count > MetadataLimits.MAX_LIBRARIES || bytes > MetadataLimits.MAX_LIBRARY_BYTES) {
      throw CommandException.ofLimit(
          "ERR a cluster can have at most "
              + MetadataLimits.MAX_LIBRARIES
              + " libraries, with "
              + MetadataLimits.MAX_LIBRARY_BYTES
              + " bytes of code in total");
    }
  }

  /** An upper bound on the heap of the libraries that this node has applied. */
  long heapBytes() {
    return heapBytes(setOf(cluster.metadata()));
  }

  private static long heapBytes(LibrarySet set) {
    long sourceBytes = set.texts().stream().mapToLong(ByteString::size).sum();
    return set.heapBytes() + MetadataMemory.STORED_COPIES * sourceBytes;
  }

  /** Whether the cluster is known to be at a feature level without scripts and functions. */
  boolean isUnsupported() {
    MetadataState metadata = cluster.metadata();
    return metadata.getVersion() != 0 && metadata.getFeatureLevel() < FeatureLevel.SCRIPTS;
  }

  /** Returns the libraries, including every change acknowledged by any node. */
  LibrarySet read() {
    return isUnsupported() ? LibrarySet.EMPTY : setOf(editor.latest(new RetryBudget(timeout)));
  }

  /**
   * Returns the libraries that this node has applied, without blocking. If they must be compiled
   * first, returns null and runs the task afterward.
   */
  synchronized @Nullable LibrarySet appliedIfCompiled(Runnable whenCompiled) {
    MetadataState metadata = cluster.metadata();
    Compiled last = compiled;
    if (last.version() == metadata.getLibrariesVersion()) {
      return last.set();
    }
    if (compilation.isDone()) {
      compilation = Computation.start(() -> setOf(metadata));
    }
    var unused = compilation.thenRun(whenCompiled); // Committed libraries have compiled before.
    return null;
  }

  /**
   * Loads libraries atomically, and returns their names.
   *
   * @param compiler runs once it is this caller's turn, so that waiting callers hold no code
   * @param existsError returns the error for a library name that is already taken
   */
  List<String> load(
      Supplier<List<FunctionLibrary>> compiler,
      Policy policy,
      boolean plain,
      UnaryOperator<String> existsError) {
    return change(() -> loading(compiler.get(), policy, plain, existsError));
  }

  private static Change loading(
      List<FunctionLibrary> libraries,
      Policy policy,
      boolean plain,
      UnaryOperator<String> existsError) {
    return new Change(
        libraries.stream().map(FunctionLibrary::name).toList(),
        (set, doneElsewhere) -> {
          for (FunctionLibrary library : libraries) {
            FunctionLibrary existing = set.library(library.name());
            if (policy == Policy.APPEND
                && existing != null
                && !(existing.text().equals(library.text())
                    && !plain
                    && doneElsewhere.test(library.name()))) {
              throw new CommandException(existsError.apply(library.name()));
            }
          }
          LibrarySet updated = (policy == Policy.FLUSH ? LibrarySet.EMPTY : set).with(libraries);
          checkCodeSize(updated.codeBytes());
          return updated;
        });
  }

  void delete(String name, boolean plain) {
    change(
        List.of(name),
        (set, doneElsewhere) -> {
          if (set.library(name) == null && (plain || !doneElsewhere.test(name))) {
            throw new CommandException("ERR Library not found");
          }
          return set.without(name);
        });
  }

  void flush() {
    if (!isUnsupported()) {
      change(List.of(), (set, doneElsewhere) -> LibrarySet.EMPTY);
    }
  }

  /** A change, which is recomputed after a conflict. */
  @FunctionalInterface
  interface Edit {
    /**
     * Returns the new set of libraries.
     *
     * @param doneElsewhere whether the last load or deletion of a name was requested only through
     *     other nodes
     */
    LibrarySet of(LibrarySet set, Predicate<String> doneElsewhere);
  }

  /**
   * Makes a change that was requested for these library names, and waits until every shard has
   * applied it.
   */
  void change(List<String> names, Edit edit) {
    var unused = change(() -> new Change(names, edit));
  }

  private List<String> change(Supplier<Change> change) {
    RetryBudget budget = new RetryBudget(timeout);
    List<String> names = commitInTurn(change, budget);
    MetadataState after = cluster.metadata();
    long version = after.getLibrariesVersion();
    if (version > versionOnAllShards) {
      budget.retryOnEachShard(
          cluster::metadata, shard -> cluster.librariesVersion(shard) >= version);
      versionOnAllShards = version;
    }
    return names;
  }

  private List<String> commitInTurn(Supplier<Change> prepare, RetryBudget budget) {
    changeLock.lock(); // callers ahead in the queue have earlier deadlines
    try {
      Change change = prepare.get();
      if (!budget.retryUntil(() -> commit(change.names, change.edit, budget))) {
        throw new CommandException(
            "TIMEOUT outcome unknown: concurrent library changes kept conflicting");
      }
      return change.names;
    } finally {
      changeLock.unlock();
    }
  }

  /** Makes one attempt; returns false on a conflict. */
  private boolean commit(List<String> names, Edit edit, RetryBudget budget) {
    MetadataState before = editor.latest(budget);
    if (before.getFeatureLevel() < FeatureLevel.SCRIPTS) {
      throw new CommandException(
          "ERR functions require a newer feature level; run 'flotilla upgrade finalize'");
    }
    MigrationFence fence = MigrationFence.of(before.getLiveMigration());
    if (fence.run() != migrationRun) {
      throw new CommandException(migrationRun == 0 ? fence.rejection() : MigrationFence.STALE_RUN);
    }
    Map<String, Long> versions = versions(before);
    LibrarySet current = setOf(before);
    LibrarySet updated =
        edit.of(
            current,
            name ->
                versions.containsKey(name)
                    && !Objects.equals(versions.get(name), requestedHere.get(name)));
    cluster.memory().require(heapBytes(updated) - heapBytes(current));
    ApplyResult result =
        updated.texts().equals(texts(before))
            ? new ApplyResult.Already(before.getVersion())
            : propose(updated, before.getLibrariesVersion(), budget);
    if (result == null) {
      return false;
    }
    Map<String, Long> after = versions(cluster.metadata());
    requestedHere.keySet().retainAll(after.keySet());
    after.forEach((name, version) -> {
      if (names.contains(name)
          || (result instanceof ApplyResult.Applied && version == result.version())) {
        requestedHere.put(name, version);
      }
    });
    return true;
  }

  private @Nullable ApplyResult propose(LibrarySet updated, long ifVersion, RetryBudget budget) {
    List<FunctionLibrary> all = updated.all();
    checkSize(all.size(), all.stream().mapToLong(library -> library.text().size()).sum());
    ReplaceLibraries.Builder replace =
        ReplaceLibraries.newBuilder()
            .setIfLibrariesVersion(ifVersion)
            .setMigrationRun(migrationRun);
    all.forEach(library ->
        replace.addLibraries(Library.newBuilder().setName(library.name()).setCode(library.text())));
    return editor.commit(MetadataEntry.newBuilder().setReplaceLibraries(replace).build(), budget);
  }

  private LibrarySet setOf(MetadataState metadata) {
    Compiled last = compiled;
    if (last.version() != metadata.getLibrariesVersion()) {
      last =
          new Compiled(
              metadata.getLibrariesVersion(),
              Computation.call(() -> CompiledLibraries.setOf(texts(metadata))));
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
