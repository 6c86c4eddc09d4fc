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
  private volatile Pause pause = Pause.NONE;

  /**
   * The CLIENT PAUSE state.
   *
   * @param untilMillis when it expires, on the session context's wall clock
   * @param all whether reads are paused too
   */
  record Pause(long untilMillis, boolean all) {
    static final Pause NONE = new Pause(0, false);
  }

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
    monitors.add(session);
  }

  void stopMonitor(Session session) {
    monitors.remove(session);
  }

  List<Session> monitors() {
    return monitors;
  }

  /**
   * Pauses clients until the given time. As in Redis, an active pause is never shortened or
   * weakened.
   *
   * @param all whether reads are paused too
   */
  public synchronized void pause(long nowMillis, long untilMillis, boolean all) {
    Pause old = pause;
    boolean active = old.untilMillis() > nowMillis;
    pause =
        new Pause(
            active ? Math.max(old.untilMillis(), untilMillis) : untilMillis,
            all || (active && old.all()));
  }

  /** Ends the pause and resumes all clients. */
  public void unpause() {
    synchronized (this) {
      pause = Pause.NONE;
    }
    for (Session session = paused.poll(); session != null; session = paused.poll()) {
      session.scheduleRecheck();
    }
  }

  Pause pause() {
    return pause;
  }

  void addPaused(Session session) {
    paused.add(session);
  }

  void removePaused(Session session) {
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
