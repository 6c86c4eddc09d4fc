package io.flotilla.node.session;

import io.flotilla.node.forwarding.ClientIds;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Registry of this node's connected clients, the CLIENT PAUSE state and the MONITOR clients.
 * Thread-safe.
 */
public final class ClientRegistry {
  private final Map<Long, Session> sessions = new ConcurrentHashMap<>();
  private final AtomicInteger count = new AtomicInteger();
  private final AtomicInteger blocked = new AtomicInteger();
  private final AtomicLong lastId = new AtomicLong();
  private final List<Session> monitors = new CopyOnWriteArrayList<>();
  private final Queue<Session> paused = new ConcurrentLinkedQueue<>();
  private volatile @Nullable RemoteMonitors remoteMonitors;
  private Pause nodePause = Pause.NONE;
  private Pause sharedPause = Pause.NONE;

  /** The combination of this node's pause and that of all nodes. */
  private volatile Pause pause = Pause.NONE;

  private volatile Pause plainPause = Pause.NONE;

  /** The number of connected clients. */
  public int count() {
    return count.get();
  }

  /** All clients, sorted by ID. */
  public List<Session> all() {
    List<Session> all = new ArrayList<>(sessions.values());
    all.sort(Comparator.comparingLong(Session::id));
    return all;
  }

  /** The client with this ID. */
  public @Nullable Session find(long id) {
    return sessions.get(id);
  }

  long nextId() {
    return lastId.incrementAndGet();
  }

  long nextPlainId(NodeId self) {
    return ClientIds.next(self, this::nextId, sessions::containsKey);
  }

  /** Registers a client; returns false if the client limit is reached. */
  boolean register(Session session, int maxClients) {
    if (count.incrementAndGet() > maxClients) {
      count.decrementAndGet();
      return false;
    }
    sessions.put(session.id(), session);
    return true;
  }

  void unregister(Session session) {
    if (sessions.remove(session.id()) != null) {
      count.decrementAndGet();
    }
    monitors.remove(session);
  }

  void monitor(Session session) {
    if (!monitors.contains(session)) {
      monitors.add(session);
    }
  }

  void stopMonitor(Session session) {
    monitors.remove(session);
  }

  /** This node's MONITOR clients. */
  public List<Session> monitors() {
    return monitors;
  }

  /** Sets the recipient of the lines for other nodes' monitors; null while there are none. */
  public void remoteMonitors(@Nullable RemoteMonitors value) {
    remoteMonitors = value;
  }

  @Nullable RemoteMonitors remoteMonitors() {
    return remoteMonitors;
  }

  /** Whether a monitor on any node shows this node's commands. */
  boolean isMonitored() {
    return remoteMonitors != null || !monitors.isEmpty();
  }

  /** Adds a pause of this node only. */
  public synchronized void pause(long nowMillis, Pause added) {
    nodePause = nodePause.with(added, nowMillis);
    pause = nodePause.with(sharedPause, nowMillis);
  }

  /** The pause in effect, which may have expired. */
  public Pause pause() {
    return pause;
  }

  /** The pause in effect for a client, which may have expired. */
  public Pause pauseOf(Session session) {
    Pause ofPlain = plainPause;
    return session.isPlain() && ofPlain.untilMillis() > 0
        ? pause.with(ofPlain, session.context().wallMillis())
        : pause;
  }

  /** Replaces the pause that applies only to plain clients, and that {@link #unpause} leaves. */
  public void plainPause(Pause value) {
    plainPause = value;
    List.copyOf(paused).forEach(Session::scheduleRecheck);
  }

  /** Replaces the pause that applies to all nodes. */
  public synchronized void sharedPause(long nowMillis, Pause value) {
    sharedPause = value;
    pause = nodePause.with(sharedPause, nowMillis);
    List.copyOf(paused).forEach(Session::scheduleRecheck);
  }

  /** Dispatches every request that waits again. */
  public void recheckAll() {
    all().forEach(Session::scheduleRecheck);
  }

  /** Ends the pause on this node and resumes its clients. */
  public void unpause() {
    synchronized (this) {
      nodePause = Pause.NONE;
      sharedPause = Pause.NONE;
      pause = Pause.NONE;
    }
    for (Session session = paused.poll(); session != null; session = paused.poll()) {
      session.scheduleRecheck();
    }
  }

  void addPaused(Session session) {
    session.client().paused(true);
    paused.add(session);
  }

  void removePaused(Session session) {
    session.client().paused(false);
    paused.remove(session);
  }

  /** Adjusts the number of blocked clients. */
  public void blocked(int change) {
    blocked.addAndGet(change);
  }

  /** The number of blocked clients. */
  public int blockedCount() {
    return blocked.get();
  }

  /** The number of clients waiting for a pause to end. */
  public int pausedCount() {
    return paused.size();
  }
}
