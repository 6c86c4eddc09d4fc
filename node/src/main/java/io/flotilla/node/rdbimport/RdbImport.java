package io.flotilla.node.rdbimport;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_DAMAGED;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_ELSEWHERE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_EMPTY;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE;

import com.google.protobuf.ByteString;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.rdbimport.KeyBatchLoader.Item;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportLeftOutReason;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.flotilla.statemachine.rdb.RdbFile;
import io.flotilla.statemachine.rdb.UnindexedCollection;
import io.flotilla.statemachine.settings.ClusterSetting;
import io.flotilla.statemachine.settings.ClusterSettings;
import io.flotilla.statemachine.settings.ValueSyntax;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Imports one RDB file: sends its keys to the leaders of their slots and reports the acknowledged
 * file position to the caller.
 *
 * <pre>
 *   file ─▶ RdbFile ─▶ window being read │ window in flight ─▶ one task per shard ─▶ its leader
 *                      (keys in order)   │        │
 *                                        │        └─ all acknowledged ─▶ progress(end position)
 * </pre>
 *
 * <p><b>Small keys</b> ({@link KeyBatchLoader}) are collected into a {@link KeyWindow}; two windows
 * are in flight while the next is read. A window's end position is reported only after the shards'
 * state machines have replied for all of its keys, so an import that is interrupted, here or at the
 * caller, resumes from the last reported position. Keys after that position may already have been
 * loaded, and are loaded again.
 *
 * <p><b>Large keys</b> ({@link LargeKeyLoader}) are loaded one at a time. Later windows do not wait
 * for one that is sent in packed parts.
 *
 * <p><b>Corruption.</b> A corrupt file aborts the import with the offset of the error. The checksum
 * is at the end of the file, so a caller that wants to load nothing from a corrupt file must run a
 * check-only pass first.
 */
public final class RdbImport {
  /** Chunks or batches between progress reports: a few megabytes. */
  private static final int CHUNKS_PER_HEARTBEAT = 16;

  /** A window takes at most this fraction of the free heap. */
  private static final int WINDOWS_PER_FREE_HEAP = 32;

  /** Windows and large keys in flight, so that the other shards need not wait for the slowest. */
  private static final int MAX_RUNNING_LOADS = 2;

  private static final String SETTING_PREFIX = "flotilla-setting:";

  /** The module types under which RediSearch and valkey-search store their definitions. */
  private static final Set<String> SEARCH_MODULES = Set.of("ft_index0", "Vk-Search");

  /** In check-only mode, progress is reported after this many bytes. */
  private static final long PROGRESS_INTERVAL_BYTES = 8 << 20;

  /** Values are only passed through, so any hash key works. */
  private static final SipHash ANY_HASH = new SipHash(0, 0);

  /** Receives progress reports. */
  @FunctionalInterface
  public interface Output {
    /**
     * Reports that everything before the given position is durably stored. Calls do not overlap.
     */
    void progress(ImportProgress progress);
  }

  private final ImportBegin begin;
  private final ImportFilter filter;

  /** Fixed at the start, so that a rising feature level cannot load only part of a database. */
  private final int featureLevel;

  private final KeyBatchLoader smallKeys;
  private final IntFunction<LargeKeyLoader> largeKeys; // by database
  private ValueLimits limits;
  private final LongSupplier wallMillis;
  private final boolean merges;
  private final LoadPipeline pipeline;
  private final Output output;

  private final ImportCounters acknowledged = new ImportCounters();
  private KeyWindow window = new KeyWindow(KeyWindow.MIN_BYTES);

  /** The counts since the start of the window. */
  private ImportCounters pending = new ImportCounters();

  private LongSupplier freeHeapBytes = () -> 0;
  private ClusterStateImporter shared = (name, value) -> ClusterStateImporter.Kind.NONE;
  private boolean newUsers;
  private long lastDatabase;
  private LibraryLoader libraries = text -> "no library loader is configured";
  private IndexLoader indexes = field -> "no index loader is configured";
  private Future<?> largeLoad = CompletableFuture.completedFuture(null);

  /** The cluster's settings with those that the file has restored. Packed values follow them. */
  private final Map<String, String> settings;

  /** Once set, loads that are still running report nothing. Guarded by this. */
  private boolean ended;

  private String redisVersion = "";
  private long keysAnnounced;
  private volatile RdbFile.Position reported = RdbFile.Position.START;
  private final MemoryEstimate memory = new MemoryEstimate();
  private Function<MemoryEstimate, List<String>> memoryCheck = estimate -> List.of();

  /** The position after the last key processed, where the next one starts. */
  private RdbFile.Position nextKeyPosition = RdbFile.Position.START;

  private long chunksLoaded;
  private StringReservation strings = new StringReservation(bytes -> true);

  /**
   * Creates an import.
   *
   * @param maxCommandBytes the maximum size of a command argument
   * @param executor runs the per-shard tasks on virtual threads
   */
  public RdbImport(
      ImportBegin begin,
      ShardLeaders leaders,
      Supplier<ClusterView> view,
      int maxCommandBytes,
      LongSupplier wallMillis,
      ExecutorService executor,
      Output output) {
    this.begin = begin;
    this.filter = new ImportFilter(begin);
    ConflictPolicy conflicts = new ConflictPolicy(begin.getExisting());
    this.featureLevel = view.get().featureLevel();
    this.smallKeys = new KeyBatchLoader(leaders, view, conflicts, executor, this::reportWait);
    this.largeKeys =
        database ->
            new LargeKeyLoader(database, leaders, view, conflicts, wallMillis, this::reportWait);
    this.limits = new ValueLimits(maxCommandBytes, maxCommandBytes);
    this.wallMillis = wallMillis;
    this.settings = new TreeMap<>(view.get().settings().values());
    // Merged databases can have the same key, and then the order of the file decides.
    this.merges =
        !begin.getKeepDatabases() && (begin.getAllDatabases() || begin.getDatabasesCount() > 1);
    this.pipeline = new LoadPipeline(executor, merges ? 1 : MAX_RUNNING_LOADS);
    this.output = output;
  }

  /**
   * Sets the handlers for a backup's cluster-wide state, which is applied before any key is loaded,
   * and for function libraries.
   */
  public RdbImport withClusterState(ClusterStateImporter importer, LibraryLoader loader) {
    libraries = loader;
    shared = importer;
    return this;
  }

  /** Sets the handler for a backup's search indexes. */
  public RdbImport withIndexes(IndexLoader loader) {
    indexes = loader;
    return this;
  }

  /** Sets the function that turns the estimate of a check into warnings about memory. */
  public RdbImport withMemoryCheck(Function<MemoryEstimate, List<String>> check) {
    memoryCheck = check;
    return this;
  }

  /** Sets the function that reserves heap if it fits, and releases a negative amount. */
  public RdbImport withHeap(LongPredicate reserve) {
    strings = new StringReservation(reserve);
    return this;
  }

  /** Sets the source of the free heap's size, which limits the windows. */
  public RdbImport withFreeHeap(LongSupplier bytes) {
    freeHeapBytes = bytes;
    return this;
  }

  /**
   * Reads the file to its end. The stream must start at the position where the import resumes.
   *
   * @return the memory that the keys take
   * @throws ImportException if the import cannot continue
   * @throws IOException if reading the stream fails
   */
  public MemoryEstimate run(InputStream file) throws IOException {
    RdbFile.Position from =
        begin.hasFrom()
            ? new RdbFile.Position(
                begin.getFrom().getRdbVersion(),
                begin.getFrom().getOffset(),
                begin.getFrom().getCrc(),
                begin.getFrom().getDatabase())
            : RdbFile.Position.START;
    RdbFile reader =
        new RdbFile(new LargeValueGate(file, from.offset()), from, ANY_HASH, encodingLimits())
            .withModules(ModuleTypes.at(featureLevel))
            .withStringsUpTo(limits.maxStringBytes())
            .beforeLongStrings(strings::add);
    reported = from;
    nextKeyPosition = from;
    try (pipeline) {
      read(reader);
      awaitUsers();
      send(reader.position());
      pipeline.awaitAll();
      reportProgress(reader.position(), true);
      return memory;
    } finally {
      synchronized (this) {
        ended = true;
      }
    }
  }

  private void read(RdbFile reader) throws IOException {
    try {
      reader.read(new FileListener(reader));
    } catch (CorruptException e) {
      pipeline.awaitAll();
      throw new ImportException(ImportException.Kind.DAMAGED, String.valueOf(e.getMessage()));
    } finally {
      strings.releaseAll();
    }
  }

  private boolean packsValues() {
    return featureLevel >= FeatureLevel.BULK_LOADS;
  }

  /** For a value that is not packed, the shard applies its own limits. */
  private EncodingLimits encodingLimits() {
    return packsValues()
        ? ClusterSettings.encodingLimits(settings, featureLevel)
        : EncodingLimits.DEFAULT;
  }

  private void restoreSetting(String name, byte[] value) {
    ClusterSetting<?> setting = Objects.requireNonNull(ClusterSettings.find(name));
    try {
      settings.put(
          setting.name(),
          setting.validate(new String(value, StandardCharsets.UTF_8), featureLevel));
    } catch (ValueSyntax.BadValue e) {
      throw new IllegalStateException("the restored setting " + name + " is invalid", e);
    }
  }

  /** Pauses within a large value while another is in flight, so that only one is in memory. */
  private final class LargeValueGate extends FilterInputStream {
    private long offset;

    LargeValueGate(InputStream file, long offset) {
      super(file);
      this.offset = offset;
    }

    @Override
    public int read(byte[] into, int from, int length) throws IOException {
      if (offset - nextKeyPosition.offset() > ValueLimits.LARGE_BYTES) {
        ImportWaits.get(largeLoad);
      }
      int read = in.read(into, from, length);
      offset += Math.max(0, read);
      return read;
    }
  }

  /**
   * Waits for imported users before loading the keys that their rules protect. A node that is down
   * must not block the import, so it is only reported.
   */
  private void awaitUsers() {
    if (newUsers) {
      newUsers = false;
      pending.unconfirmedBy(shared.awaitUsers());
    }
  }

  private final class FileListener implements RdbFile.Listener {
    private final RdbFile reader;

    FileListener(RdbFile reader) {
      this.reader = reader;
    }

    @Override
    public void aux(String name, byte[] value) {
      filter.onAuxField(name, value);
      memory.onAuxField(name, value);
      ClusterStateImporter.Kind kind = shared.importField(name, value);
      pending.shared(kind);
      if (kind == ClusterStateImporter.Kind.REJECTED_SETTING) {
        pending.skipped(
            ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE,
            "settings that are unknown, invalid or need a higher feature level",
            begin.getSharedState(),
            Ascii.bytes(name));
      }
      if (kind == ClusterStateImporter.Kind.SETTING && begin.getSharedState()) {
        restoreSetting(name.substring(SETTING_PREFIX.length()), value);
        reader.useLimits(encodingLimits());
      }
      newUsers |= kind == ClusterStateImporter.Kind.USER;
      if (name.equals("redis-ver")) {
        redisVersion = Ascii.text(value);
      } else if (name.equals("valkey-ver")) {
        redisVersion = "Valkey " + Ascii.text(value);
      } else if (name.equals(IndexLoader.AUX_FIELD)) {
        searchIndex(value);
      }
    }

    private void searchIndex(byte[] field) {
      boolean allKeys =
          begin.getMatchingCount() == 0
              || begin.getMatchingList().contains(ByteString.copyFromUtf8("*"));
      if (!allKeys || !wanted(Databases.FIRST)) {
        return;
      }
      String reason = indexes.load(field);
      if (reason == null) {
        pending.shared(ClusterStateImporter.Kind.SEARCH_INDEX);
      } else {
        pending.skipped(
            IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE, "search indexes (" + reason + ")", true, null);
      }
    }

    @Override
    public void sizes(long keys, long keysWithTtl) {
      keysAnnounced += Math.max(0, keys);
    }

    @Override
    public void key(long database, byte[] key, Value value, long fileExpiresAtMillis) {
      long expiresAtMillis = filter.adjustExpiry(fileExpiresAtMillis);
      filter.adjustFieldExpiries(value);
      if (value instanceof StreamValue stream && featureLevel < FeatureLevel.REDIS_8) {
        stream.dropRedis8State();
      }
      if (beginKey(database, key, expiresAtMillis)) {
        if (limits.isTooLong(value, featureLevel)) {
          pending.tooLong(key);
        } else {
          memory.add(target(database), key, value, featureLevel);
          if (begin.getCheckOnly()) {
            count(value);
          } else {
            importKey(target(database), key, value, expiresAtMillis, reader);
          }
        }
      }
      endKey();
    }

    @Override
    public void collection(
        long database, byte[] key, UnindexedCollection collection, long fileExpiresAtMillis) {
      if (collection.bytes() <= ValueLimits.LARGE_BYTES
          || collection.longest() + ValueLimits.COMMAND_OVERHEAD_BYTES > limits.maxElementBytes()) {
        key(database, key, collection.index(), fileExpiresAtMillis);
        return;
      }
      long expiresAtMillis = filter.adjustExpiry(fileExpiresAtMillis);
      if (beginKey(database, key, expiresAtMillis)) {
        memory.add(target(database), key, collection.footprint());
        LargeValue value = new LargeValue.Listed(collection);
        if (begin.getCheckOnly()) {
          pending.chunked();
          pending.loaded(value.type(), value.elements());
        } else {
          importLargeKey(target(database), key, value, expiresAtMillis, reader.position());
        }
      }
      endKey();
    }

    /** Returns whether the key is to be imported, and counts it otherwise. */
    private boolean beginKey(long database, byte[] key, long expiresAtMillis) {
      strings.releaseBuffer();
      awaitUsers();
      if (merges && database != lastDatabase && !window.isEmpty()) {
        send(nextKeyPosition); // Retries reorder the keys of a window.
      }
      lastDatabase = database;
      if (!wanted(database)) {
        pending.otherDatabase(database);
      } else if (!filter.matches(key)) {
        pending.otherName();
      } else if (expiresAtMillis != Expirable.NEVER && expiresAtMillis <= wallMillis.getAsLong()) {
        pending.expired();
      } else {
        return true;
      }
      return false;
    }

    private void endKey() {
      strings.releaseAll();
      maybeReportProgress(reader.position());
      nextKeyPosition = reader.position();
    }

    @Override
    public void functions(byte[] library) {
      pending.shared(ClusterStateImporter.Kind.LIBRARY);
      String reason = libraries.load(library);
      if (reason != null) {
        pending.skipped(
            IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE, "function libraries (" + reason + ")", true, null);
      }
    }

    @Override
    public void skipped(long database, byte[] key, String reason) {
      strings.releaseAll();
      pending.skipped(IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE, reason, true, key);
    }

    @Override
    public void damaged(long database, byte[] key, String problem) {
      strings.releaseAll();
      pending.skipped(
          IMPORT_LEFT_OUT_REASON_DAMAGED,
          "keys whose value cannot be loaded: " + problem,
          true,
          key);
    }

    @Override
    public void empty(long database, byte[] key) {
      pending.skipped(IMPORT_LEFT_OUT_REASON_EMPTY, "empty collections, as Redis does", false, key);
    }

    @Override
    public void unfinishedMove() {
      pending.skipped(
          IMPORT_LEFT_OUT_REASON_ELSEWHERE,
          "unfinished slot migrations to the node that wrote the file: some of their keys"
              + " are in the source node's file",
          true,
          null);
    }

    @Override
    public void skippedOfModule(String module) {
      pending.skipped(
          IMPORT_LEFT_OUT_REASON_UNKNOWN_HERE,
          "auxiliary data of the module "
              + module
              + (SEARCH_MODULES.contains(module)
                  ? ": any search indexes must be created again with FT.CREATE"
                  : ""),
          false,
          null);
    }
  }

  private boolean wanted(long database) {
    if (begin.getKeepDatabases()) {
      int clusterDatabases = featureLevel >= FeatureLevel.PLAIN_CLIENTS ? Databases.COUNT : 1;
      return database >= 0
          && database < clusterDatabases
          && (begin.getDatabasesCount() == 0 || begin.getDatabasesList().contains(database));
    }
    if (begin.getDatabasesCount() > 0 && !begin.getAllDatabases()) {
      return begin.getDatabasesList().contains(database);
    }
    return begin.getAllDatabases() || database == Databases.FIRST;
  }

  /** The cluster's database for the keys of a wanted database of the file. */
  private int target(long database) {
    return begin.getKeepDatabases() ? (int) database : Databases.FIRST;
  }

  // ---------------------------------------------------------------- progress

  private void maybeReportProgress(RdbFile.Position position) {
    if (begin.getCheckOnly() && position.offset() - reported.offset() >= PROGRESS_INTERVAL_BYTES) {
      acknowledge(pending, position);
      pending = new ImportCounters();
    }
  }

  /**
   * Repeats the acknowledged position as a heartbeat: one key may take minutes, and the caller
   * times out on a silent node.
   */
  private synchronized void heartbeat() {
    if (++chunksLoaded % CHUNKS_PER_HEARTBEAT == 0) {
      reportProgress(reported, false);
    }
  }

  /** Tells the caller why keys are being retried. Also called on the loader's thread. */
  private synchronized void reportWait(String reason) {
    if (!ended) {
      output.progress(progress(reported).setWaiting(reason).build());
    }
  }

  private synchronized void acknowledge(ImportCounters counters, RdbFile.Position end) {
    acknowledged.add(counters.toProto());
    reportProgress(end, false);
  }

  private synchronized void reportProgress(RdbFile.Position position, boolean done) {
    reported = position;
    ImportProgress.Builder progress = progress(position).setDone(done);
    if (done && begin.getCheckOnly()) {
      progress.addAllMemoryWarnings(memoryCheck.apply(memory));
    }
    if (!ended) {
      output.progress(progress.build());
    }
  }

  private ImportProgress.Builder progress(RdbFile.Position position) {
    return ImportProgress.newBuilder()
        .setPlace(
            ImportPlace.newBuilder()
                .setRdbVersion(position.version())
                .setOffset(position.offset())
                .setCrc(position.crc())
                .setDatabase(position.database()))
        .setCounts(acknowledged.toProto())
        .setRedisVersion(redisVersion)
        .setKeysAnnounced(keysAnnounced)
        .setWrittenMillis(filter.writtenMillis());
  }

  /** Counts a value as if it had been loaded. */
  private void count(Value value) {
    if (ValueLimits.isLarge(value)
        || value.bytesUpTo(limits.maxCommandBytes()) > limits.maxCommandBytes()) {
      pending.chunked();
    }
    pending.loaded(value.type().toString(), value.weight());
  }

  /**
   * Sets the maximum size of an indivisible element with its command, for shards that accept
   * chunked commands.
   */
  public RdbImport withElementsUpTo(int bytes) {
    limits = new ValueLimits(limits.maxCommandBytes(), bytes);
    return this;
  }

  // ---------------------------------------------------------------- windows

  private void importKey(
      int database, byte[] key, Value value, long expiresAtMillis, RdbFile reader) {
    RdbFile.Position endPosition = reader.position();
    byte[] packed =
        packsValues() && !limits.expandsTooMuch(value)
            ? BulkLoadCommands.payload(value, expiresAtMillis, ValueLimits.LARGE_BYTES - key.length)
            : null;
    byte[] ready = packed != null ? packed : reader.originalPayload(value);
    byte[] payload = ready != null ? ready : limits.wholePayload(value);
    if (payload == null) {
      importLargeKey(database, key, new LargeValue.Built(value), expiresAtMillis, endPosition);
      return;
    }
    window.add(new Item(database, key, payload, packed != null, expiresAtMillis, value));
    if (window.isFull()) {
      send(endPosition);
    }
  }

  private void importLargeKey(
      int database,
      byte[] key,
      LargeValue value,
      long expiresAtMillis,
      RdbFile.Position endPosition) {
    send(nextKeyPosition);
    ImportWaits.get(largeLoad);
    LargeKeyLoader loader = largeKeys.apply(database);
    Future<?> earlier = pipeline.last();
    ImportCounters counters = new ImportCounters();
    if (packsValues() && value.hasParts(encodingLimits())) {
      largeLoad =
          pipeline.submit(
              () ->
                  loader.loadPacked(
                      key, value, expiresAtMillis, counters, this::heartbeat, earlier),
              () -> acknowledge(counters, endPosition));
    } else { // The heap for its long strings is reserved only until this method returns.
      pipeline.awaitAll();
      loader.load(key, value, expiresAtMillis, counters, this::heartbeat);
      acknowledge(counters, endPosition);
    }
  }

  private void send(RdbFile.Position end) {
    KeyWindow keys = window;
    window =
        keys.next(begin.getRereadable() ? freeHeapBytes.getAsLong() / WINDOWS_PER_FREE_HEAP : 0);
    ImportCounters counters = pending;
    pending = new ImportCounters();
    var unused =
        pipeline.submit(
            () -> smallKeys.load(keys, counters, this::heartbeat),
            () -> acknowledge(counters, end));
  }
}
