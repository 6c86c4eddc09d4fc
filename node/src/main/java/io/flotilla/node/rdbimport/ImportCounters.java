package io.flotilla.node.rdbimport;

import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_OTHER_DATABASE;
import static io.flotilla.proto.admin.ImportLeftOutReason.IMPORT_LEFT_OUT_REASON_TOO_LONG;

import io.flotilla.proto.admin.ImportCounts;
import io.flotilla.proto.admin.ImportLeftOut;
import io.flotilla.proto.admin.ImportLeftOutReason;
import io.flotilla.proto.admin.ImportTypeCount;
import io.flotilla.statemachine.bytes.Printable;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Counts the outcomes of imported keys. Thread-safe. */
final class ImportCounters {
  /** Enough example keys to investigate, and few enough to fit in a message. */
  private static final int MAX_EXAMPLE_KEYS = 10;

  private final SortedMap<String, long[]> types = new TreeMap<>();
  private final SortedMap<String, ImportLeftOut> skipped = new TreeMap<>();
  private long expired;
  private long same;
  private long existing;
  private long chunked;
  private long otherDatabases;
  private long tooLong;
  private long otherNames;
  private long settings;
  private long users;
  private final Set<String> unconfirmedBy = new TreeSet<>();
  private long libraries;
  private long searchIndexes;

  synchronized void loaded(String type, long elements) {
    long[] counts = types.computeIfAbsent(type, t -> new long[2]);
    counts[0]++;
    counts[1] += elements;
  }

  synchronized void chunked() {
    chunked++;
  }

  synchronized void expired() {
    expired++;
  }

  synchronized void same() {
    same++;
  }

  synchronized void existing() {
    existing++;
  }

  synchronized void otherDatabase(long database) {
    otherDatabases++;
    skipped(IMPORT_LEFT_OUT_REASON_OTHER_DATABASE, "keys of database " + database, false, null);
  }

  synchronized void tooLong(byte[] key) {
    tooLong++;
    skipped(
        IMPORT_LEFT_OUT_REASON_TOO_LONG,
        "keys with an element that is too long for a command",
        true,
        key);
  }

  /** Counts a skipped item, and records its key as an example if one is given. */
  synchronized void skipped(
      ImportLeftOutReason reason, String what, boolean missed, byte @Nullable [] key) {
    ImportLeftOut.Builder one =
        ImportLeftOut.newBuilder().setReason(reason).setWhat(what).setCount(1).setMissed(missed);
    if (key != null) {
      one.addKeys(Printable.quoted(key));
    }
    skipped(one.build());
  }

  synchronized void skipped(ImportLeftOut more) {
    skipped.merge(
        more.getWhat(),
        more,
        (a, b) -> {
          int named = Math.max(0, MAX_EXAMPLE_KEYS - a.getKeysCount());
          return a.toBuilder()
              .setCount(a.getCount() + b.getCount())
              .addAllKeys(b.getKeysList().stream().limit(named).toList())
              .build();
        });
  }

  synchronized void otherName() {
    otherNames++;
  }

  synchronized void shared(ClusterStateImporter.Kind kind) {
    switch (kind) {
      case SETTING -> settings++;
      case USER -> users++;
      case LIBRARY -> libraries++;
      case SEARCH_INDEX -> searchIndexes++;
      case NONE, REJECTED_SETTING -> {
        return;
      }
    }
  }

  /** Adds the given counts. */
  synchronized void add(ImportCounts other) {
    for (ImportTypeCount type : other.getTypesList()) {
      long[] counts = types.computeIfAbsent(type.getType(), t -> new long[2]);
      counts[0] += type.getKeys();
      counts[1] += type.getElements();
    }
    expired += other.getExpired();
    same += other.getSame();
    existing += other.getExisting();
    chunked += other.getInPieces();
    otherDatabases += other.getOtherDatabases();
    tooLong += other.getTooLong();
    otherNames += other.getOtherNames();
    settings += other.getSettings();
    users += other.getUsers();
    unconfirmedBy(other.getUsersUnconfirmedByList());
    libraries += other.getLibraries();
    searchIndexes += other.getSearchIndexes();
    other.getLeftOutList().forEach(this::skipped);
  }

  synchronized ImportCounts toProto() {
    ImportCounts.Builder b =
        ImportCounts.newBuilder()
            .setExpired(expired)
            .setSame(same)
            .setExisting(existing)
            .setInPieces(chunked)
            .setOtherDatabases(otherDatabases)
            .setTooLong(tooLong)
            .setOtherNames(otherNames)
            .setSettings(settings)
            .setUsers(users)
            .addAllUsersUnconfirmedBy(unconfirmedBy)
            .setLibraries(libraries)
            .setSearchIndexes(searchIndexes)
            .addAllLeftOut(skipped.values());
    types.forEach((type, counts) ->
        b.addTypes(
            ImportTypeCount.newBuilder().setType(type).setKeys(counts[0]).setElements(counts[1])));
    return b.build();
  }

  /** Records nodes that have not confirmed the imported users. */
  void unconfirmedBy(List<String> nodes) {
    unconfirmedBy.addAll(nodes);
  }
}
