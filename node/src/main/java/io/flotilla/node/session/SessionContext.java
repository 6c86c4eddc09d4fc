package io.flotilla.node.session;

import io.flotilla.node.audit.Audit;
import io.flotilla.node.audit.AuditRecord;
import io.flotilla.node.descriptors.Descriptors;
import io.flotilla.node.forwarding.Forwarder;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.metadata.LeaderHints;
import io.flotilla.node.metrics.LatencyEvents;
import io.flotilla.node.resp.Connection;
import io.flotilla.node.resp.ConnectionHandler;
import io.flotilla.node.resp.ReplyMemoryLimit;
import io.flotilla.node.resp.RequestMemoryLimit;
import io.flotilla.node.resp.RespServer;
import io.flotilla.node.routing.Router;
import io.flotilla.node.session.stats.RateMeter;
import io.flotilla.node.session.stats.SessionCounters;
import io.flotilla.node.session.stats.SlotLoad;
import io.flotilla.node.session.stats.SlowLog;
import io.flotilla.node.transactions.Listings;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.reply.Reply;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * State shared by all sessions of a node, and the factory for sessions.
 *
 * <p>Thread-safe. Its parts are interfaces or counters; nothing here blocks.
 */
public final class SessionContext implements RespServer.Sessions {
  /**
   * Provides specific errors for commands that Flotilla does not support, instead of "unknown
   * command".
   */
  public interface Unsupported {
    /** The error, or null if there is no specific one for this command. */
    @Nullable Reply of(byte[][] argv, boolean inTransaction);
  }

  private final MemoryPool pool;
  private final Descriptors descriptors;
  private final CommandRegistry registry;
  private final Router router;
  private final Listings listings;
  private final LeaderHints hints;
  private final ShardLookup shards;
  private final WriteAdmission admission;
  private final Unsupported unsupported;
  private final RequestMemoryLimit requestMemory;
  private final LongSupplier nanoTime;
  private final LongSupplier wallMillis;
  private final ClientRegistry clients;
  private final ScriptCallReporter scriptCalls;
  private final ClientMemory clientMemory = new ClientMemory(this);
  private final SessionCounters counters = new SessionCounters();
  private final SlowLog slowLog;
  private final SlowLog largeRequestLog;
  private final SlowLog largeReplyLog;
  private final SlotLoad slotLoad;
  private final LatencyEvents latency;
  private final CrossProtocolGuard crossProtocolGuard = new CrossProtocolGuard();
  private final RateMeter commandRate = new RateMeter();
  private final ReplyMemoryLimit replyMemory;
  private final AtomicInteger parked = new AtomicInteger();
  private volatile SessionSettings settings;
  private volatile @Nullable Forwarder forwarder;
  private volatile BooleanSupplier hasCurrentMetadata = () -> true;
  private volatile Audit audit = Audit.NONE;

  /**
   * Creates the context.
   *
   * @param nanoTime {@code System::nanoTime}, except in tests
   * @param wallMillis {@code System::currentTimeMillis}, except in tests
   */
  public SessionContext(
      ClientRegistry clients,
      SlotLoad slotLoad,
      CommandRegistry registry,
      Router router,
      LeaderHints hints,
      ShardLookup shards,
      WriteAdmission admission,
      Unsupported unsupported,
      RequestMemoryLimit requestMemory,
      SessionSettings settings,
      LongSupplier nanoTime,
      LongSupplier wallMillis,
      HeapPlan heap,
      Descriptors descriptors) {
    this.descriptors = descriptors;
    this.pool = heap.pool();
    this.clients = clients;
    this.slotLoad = slotLoad;
    this.registry = registry;
    this.router = router;
    this.listings = new Listings(router.table().self(), () -> router.table().view(), nanoTime);
    this.hints = hints;
    this.shards = shards;
    this.admission = admission;
    this.unsupported = unsupported;
    this.requestMemory = requestMemory;
    this.settings = settings;
    this.nanoTime = nanoTime;
    this.wallMillis = wallMillis;
    this.latency = new LatencyEvents(wallMillis);
    this.slowLog = new SlowLog(pool);
    this.largeRequestLog = new SlowLog(pool);
    this.largeReplyLog = new SlowLog(pool);
    this.scriptCalls = new ScriptCallReporter(this);
    this.replyMemory = new ReplyMemoryLimit(heap.pool());
  }

  /** Sets the check of whether the view has the changes made before this node started. */
  public void checkMetadataWith(BooleanSupplier isCurrent) {
    hasCurrentMetadata = isCurrent;
  }

  /** Call before the first connection. */
  public void auditTo(Audit log) {
    audit = log;
  }

  /** Records a client's action; see {@link AuditRecord}. Thread-safe. */
  public void audit(Connection client, String user, String action, String target, String outcome) {
    audit.record(new AuditRecord(user, client.remote(), action, target, outcome));
  }

  /** False also while the node may not know yet that the cluster forbids them. */
  boolean allowsStaleReads() {
    return hasCurrentMetadata.getAsBoolean()
        && !router.table().view().hasLinearizableReplicaReads();
  }

  @Override
  public ConnectionHandler open(Connection connection) {
    return open(connection, false);
  }

  /** Returns the handler for a connection to the plain port. */
  public ConnectionHandler openPlain(Connection connection) {
    return open(connection, true);
  }

  private ConnectionHandler open(Connection connection, boolean plain) {
    counters.connections.increment();
    Session session = new Session(this, connection, plain);
    if (lacksMemoryForConnection() || !clients.register(session, settings.maxClients())) {
      counters.rejectedConnections.increment();
      session.reject(ErrorReplies.TOO_MANY_CLIENTS);
    } else if (plain && router.table().view().featureLevel() < FeatureLevel.PLAIN_CLIENTS) {
      counters.rejectedConnections.increment();
      session.reject(ErrorReplies.PLAIN_NEEDS_UPGRADE);
    }
    return session;
  }

  /** Connections may exceed their limit while the pool has any memory, since they cannot wait. */
  private boolean lacksMemoryForConnection() {
    return pool.remainingBytes(MemoryUse.CONNECTIONS) < 0
        && pool.reservedBytes() > pool.capacityBytes();
  }

  /** Sets the forwarder of commands for other nodes. Call before the plain port opens. */
  public void forwardWith(Forwarder value) {
    forwarder = value;
  }

  /** The forwarder; null until the node has joined its cluster. */
  public @Nullable Forwarder forwarder() {
    return forwarder;
  }

  /** The command registry. */
  public CommandRegistry registry() {
    return registry;
  }

  /** The node's memory pool. */
  public MemoryPool pool() {
    return pool;
  }

  /** The division of the node's file descriptors. */
  public Descriptors descriptors() {
    return descriptors;
  }

  /** The slot router. */
  public Router router() {
    return router;
  }

  /** The checks that keep listings and searches whole. */
  public Listings listings() {
    return listings;
  }

  /** The connected clients. */
  public ClientRegistry clients() {
    return clients;
  }

  /** The reporter for the commands that the scripts of this node's clients call. */
  public ScriptCallReporter scriptCalls() {
    return scriptCalls;
  }

  /** The session counters. */
  public SessionCounters counters() {
    return counters;
  }

  /** Samples the rates. Call about once per second. */
  public void tick() {
    commandRate.sample(registry.calls(), nanoTime());
    counters().tick(nanoTime());
  }

  /** The memory used by all clients' requests and unsent replies. */
  public long clientBytes() {
    return requestMemory.heldBytes() + requestMemory.readAheadHeldBytes() + replyMemory.bytes();
  }

  /** Commands per second, over the last few seconds. */
  public long commandsPerSecond() {
    return commandRate.perSecond();
  }

  /** The slow log. */
  public SlowLog slowLog() {
    return slowLog;
  }

  /** COMMANDLOG's log of large requests. */
  public SlowLog largeRequestLog() {
    return largeRequestLog;
  }

  /** COMMANDLOG's log of large replies. */
  public SlowLog largeReplyLog() {
    return largeReplyLog;
  }

  /** Per-slot request statistics. */
  public SlotLoad slotLoad() {
    return slotLoad;
  }

  /** The latency events. */
  public LatencyEvents latency() {
    return latency;
  }

  /** The memory tracker for requests. */
  public RequestMemoryLimit requestMemory() {
    return requestMemory;
  }

  /** The current settings. */
  public SessionSettings settings() {
    return settings;
  }

  /** Changes the settings. */
  public synchronized void settings(UnaryOperator<SessionSettings> change) {
    settings = change.apply(settings);
    clientMemory.enforce();
  }

  /** Monotonic time. */
  public long nanoTime() {
    return nanoTime.getAsLong();
  }

  /** The wall clock, Unix milliseconds. */
  public long wallMillis() {
    return wallMillis.getAsLong();
  }

  /** The wall clock, Unix microseconds. The system clock supplies the fraction of a millisecond. */
  public long wallMicros() {
    Instant system = Instant.now();
    long millis = wallMillis();
    return millis * 1000
        + (system.toEpochMilli() == millis ? system.get(ChronoField.MICRO_OF_SECOND) % 1000 : 0);
  }

  Reply unsupported(byte[][] argv, boolean inTransaction, Reply otherwise) {
    Reply known = unsupported.of(argv, inTransaction);
    return known == null ? otherwise : known;
  }

  LeaderHints hints() {
    return hints;
  }

  ShardLookup shards() {
    return shards;
  }

  ClientMemory clientMemory() {
    return clientMemory;
  }

  WriteAdmission admission() {
    return admission;
  }

  CrossProtocolGuard crossProtocolGuard() {
    return crossProtocolGuard;
  }

  /**
   * The number of requests, across all sessions, currently waiting for their shard to have a ready
   * leader.
   */
  public int parkedNow() {
    return parked.get();
  }

  AtomicInteger parked() {
    return parked;
  }

  /** The memory tracker for unsent replies. */
  public ReplyMemoryLimit replyMemory() {
    return replyMemory;
  }
}
