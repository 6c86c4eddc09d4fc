package io.flotilla.chaos.amplification;

import static io.flotilla.chaos.amplification.UseLoad.Evidence.NEEDED;
import static io.flotilla.chaos.amplification.UseLoad.Evidence.PRESENT;

import io.flotilla.chaos.amplification.MemoryEpisode.Event;
import io.flotilla.chaos.amplification.MemoryEpisode.Load;
import io.flotilla.chaos.amplification.MemoryEpisode.Pace;
import io.flotilla.chaos.amplification.MemoryEpisode.Phase;
import java.util.List;
import java.util.stream.Stream;

/**
 * For each use of the memory pool, a load that fails the test if the use reserves nothing. {@link
 * Evidence} states how.
 */
enum UseLoad {
  CONNECTIONS(Workload.IDLE, 1 << 10, 9000, Pace.PROMPT, NEEDED),
  REQUESTS(Workload.OVERWRITE, 60 << 10, 1500, Pace.UNFINISHED, NEEDED),
  LARGE_REQUESTS(Workload.OVERWRITE, 1 << 20, 90, Pace.UNFINISHED, NEEDED),
  PIPELINES(Workload.BEHIND_BLOCKED, 256 << 10, 600, Pace.UNREAD, NEEDED),
  FORWARDED(Workload.OVERWRITE, 30 << 10, 3000, Pace.PROMPT, NEEDED),
  LARGE_FORWARDED(Workload.OVERWRITE, 600 << 10, 300, Pace.PROMPT, NEEDED),
  REPLIES(Workload.COPIED_READ, 4 << 20, 30, Pace.LATE, NEEDED),
  RESULTS(Workload.COPIED_READ, 8 << 20, 90, Pace.PROMPT, NEEDED),
  SUBSCRIPTIONS(Workload.SUBSCRIPTIONS, 1 << 20, 30, Pace.PROMPT, NEEDED),
  PUBSUB(Workload.PUBLISH, 1 << 20, 30, Pace.PIPELINED, NEEDED, Event.CATCH_UP),
  TRACKING(Workload.TRACKING, 16 << 10, 30, Pace.PROMPT, NEEDED),
  WAITERS(Workload.BLOCKED, 64 << 10, 150, Pace.PROMPT, NEEDED),
  LOCK_WAITERS(Workload.LOCKED_KEYS, 30 << 10, 1500, Pace.PROMPT, PRESENT),
  COORDINATION(Workload.READ_ACROSS, 500 << 10, 300, Pace.PROMPT, PRESENT),
  LARGE_COORDINATION(Workload.READ_ACROSS, 4 << 20, 30, Pace.PROMPT, PRESENT),
  LOCKS(Workload.LOCKED_KEYS, 1 << 10, 30, Pace.PROMPT, PRESENT),
  KEPT_REPLIES(Workload.EXCHANGE, 1 << 20, 90, Pace.PROMPT, NEEDED),
  SCRIPTS(Workload.NEW_SCRIPTS, 256 << 10, 9, Pace.PROMPT, NEEDED),
  METADATA(Workload.USERS, 60 << 10, 3, Pace.PROMPT, NEEDED),
  DIAGNOSTICS(Workload.LOGGED, 60 << 10, 9, Pace.PROMPT, NEEDED),
  SNAPSHOTS(Workload.OVERWRITE, 16 << 20, 3, Pace.PROMPT, PRESENT, Event.SNAPSHOTS),
  CHANGE_RECORDS(Workload.REPLICA, 1 << 20, 3, Pace.UNREAD, PRESENT),
  REPLICA_BACKLOGS(Workload.REPLICA, 256 << 10, 6, Pace.UNREAD, NEEDED),
  INDEXING(Workload.SEARCH, 64 << 10, 3, Pace.PROMPT, PRESENT),
  LARGE_DOCUMENTS(Workload.SEARCH, 1 << 20, 3, Pace.PROMPT, PRESENT),
  SEARCH(Workload.SEARCH, 64 << 10, 30, Pace.PROMPT, NEEDED),
  APPLYING(Workload.OVERWRITE, 16 << 20, 9, Pace.PROMPT, NEEDED);

  /**
   * These clusters have no TLS and no imports, and their merges end before a heap dump.
   * TlsPortTest, NodeMemoryTest and ShardReadersTest check those.
   */
  private static final List<String> WITHOUT_LOAD =
      List.of("HANDSHAKES", "PEER_HANDSHAKES", "ADMIN_HANDSHAKES", "IMPORTS", "CHANGE_MERGES");

  /** The names of all uses that the tests cover. */
  static List<String> coveredUses() {
    return Stream.concat(Stream.of(values()).map(UseLoad::name), WITHOUT_LOAD.stream()).toList();
  }

  /** What one of the checks under the load must show. */
  enum Evidence {
    /** The node would break the rule without the use's reservations. */
    NEEDED,

    /**
     * The use has a reservation. Its memory is within the tolerance, is held too briefly for a heap
     * dump, or is covered by the reservations of other uses too.
     */
    PRESENT
  }

  final Evidence evidence;

  @SuppressWarnings("ImmutableEnumChecker") // a record of numbers and constants
  private final Load load;

  private final Event event;

  UseLoad(Workload workload, int bytes, int clients, Pace pace, Evidence evidence) {
    this(workload, bytes, clients, pace, evidence, Event.NOTHING);
  }

  UseLoad(Workload workload, int bytes, int clients, Pace pace, Evidence evidence, Event event) {
    this.load = new Load(workload, bytes, clients, pace, true);
    this.evidence = evidence;
    this.event = event;
  }

  Phase phase() {
    return new Phase(List.of(load), List.of(event), this);
  }
}
