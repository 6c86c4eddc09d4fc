package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.format.ArchiveKeys.MetadataKey;
import io.flotilla.node.archive.format.MetadataChecksum;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.proto.archive.MetadataRecord;
import io.flotilla.proto.metadata.MetadataState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Finds changes of indexes, users, settings and libraries that have no record, because it was
 * deleted, or was lost with its leader during an outage of the store. Later records, bases and log
 * segments show that there was such a change, but not when.
 */
final class MetadataHistory {
  private record State(long timeMillis, int checksum) {}

  /** A record, and the version of the one before it. */
  private record Link(String key, long previousVersion) {}

  /** By version: what records, bases and segments say about the metadata. */
  private final NavigableMap<Long, State> states = new TreeMap<>();

  /** By version: the records that name their predecessors. */
  private final NavigableMap<Long, Link> links = new TreeMap<>();

  void add(MetadataKey key, MetadataRecord record) {
    add(record.getMetadata(), key.timeMillis());
    if (record.hasPreviousVersion()) {
      links.put(key.version(), new Link(key.key(), record.getPreviousVersion()));
    }
  }

  void add(MetadataState state, long timeMillis) {
    states.putIfAbsent(state.getVersion(), new State(timeMillis, MetadataChecksum.of(state)));
  }

  void add(LogSegment segment, long timeMillis) {
    states.putIfAbsent(
        segment.getMetadataVersion(), new State(timeMillis, segment.getMetadataChecksum()));
  }

  /** Says why this archived state may have been replaced by the given time; empty if it was not. */
  Optional<String> doubtAbout(MetadataState state, long millis, Reporter reporter) {
    long version = state.getVersion();
    Map.Entry<Long, Link> link = links.higherEntry(version);
    State own = states.get(version);
    if (own == null || (link != null && link.getValue().previousVersion() <= version)) {
      return Optional.empty();
    }
    return states.tailMap(version, false).values().stream()
        .takeWhile(later -> later.checksum() != own.checksum() || later.timeMillis() < millis)
        .filter(later -> later.checksum() != own.checksum())
        .findFirst()
        .map(changed ->
            "the search indexes, users, settings and function libraries may be outdated. They are those of "
                + reporter.time(own.timeMillis())
                + ", and the archive lacks a change between then and about "
                + reporter.time(changed.timeMillis()));
  }

  /**
   * Describes the records after this version that were uploaded, and are not among those listed.
   */
  List<String> missingRecords(List<MetadataKey> listed, long afterVersion) {
    Set<Long> versions = listed.stream().map(MetadataKey::version).collect(Collectors.toSet());
    List<String> problems = new ArrayList<>();
    for (Link link : links.values()) {
      if (link.previousVersion() > afterVersion && !versions.contains(link.previousVersion())) {
        problems.add("the metadata record before " + link.key() + " is missing");
      }
    }
    return problems;
  }
}
