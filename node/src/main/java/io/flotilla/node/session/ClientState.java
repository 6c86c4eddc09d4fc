package io.flotilla.node.session;

import io.flotilla.node.resp.Protocol;
import java.util.concurrent.TimeUnit;

/**
 * A client's self-reported attributes and current activity, as CLIENT LIST shows them to other
 * sessions.
 *
 * <p>Written on the connection's loop. Any thread may read it and may see slightly stale values.
 */
public final class ClientState {
  private static final byte[] NO_NAME = {};

  private final SessionContext context;
  private final long createdNanos;
  private volatile byte[] name = NO_NAME;
  private volatile String libraryName = "";
  private volatile String libraryVersion = "";
  private volatile boolean noEvict;
  private volatile boolean noTouch;
  private volatile boolean redirectCapability;
  private volatile boolean readOnly;
  private volatile int database;
  private volatile boolean monitoring;
  private volatile Protocol protocol = Protocol.RESP2;
  private volatile ClientType type = ClientType.NORMAL;
  private volatile int queuedCommands = -1;
  private volatile long queuedBytes;
  private volatile int watchedKeys;
  private volatile boolean paused;
  private volatile long lastNanos;
  private volatile String lastCommand = "NULL";

  ClientState(SessionContext context) {
    this.context = context;
    this.createdNanos = context.nanoTime();
    this.lastNanos = createdNanos;
  }

  /** The name that the client gave itself; empty if none. */
  public byte[] name() {
    return name;
  }

  public void name(byte[] value) {
    name = value;
  }

  /** CLIENT SETINFO lib-name. */
  public String libraryName() {
    return libraryName;
  }

  public void libraryName(String value) {
    libraryName = value;
  }

  /** CLIENT SETINFO lib-ver. */
  public String libraryVersion() {
    return libraryVersion;
  }

  public void libraryVersion(String value) {
    libraryVersion = value;
  }

  /** CLIENT NO-EVICT. */
  public boolean isNoEvict() {
    return noEvict;
  }

  public void noEvict(boolean value) {
    noEvict = value;
  }

  /** CLIENT NO-TOUCH. */
  public boolean isNoTouch() {
    return noTouch;
  }

  public void noTouch(boolean value) {
    noTouch = value;
  }

  /** CLIENT CAPA redirect, which changes no reply in cluster mode. */
  public boolean hasRedirectCapability() {
    return redirectCapability;
  }

  public void declareRedirectCapability() {
    redirectCapability = true;
  }

  /** Whether a replica may serve its reads; set by READONLY and READWRITE. */
  public boolean isReadOnly() {
    return readOnly;
  }

  public void readOnly(boolean value) {
    readOnly = value;
  }

  /** The selected database; always 0 at the cluster port. */
  public int database() {
    return database;
  }

  public void database(int value) {
    database = value;
  }

  /** The protocol of its replies. */
  public Protocol protocol() {
    return protocol;
  }

  /** Changes the protocol, from the next reply on. */
  public void protocol(Protocol value) {
    protocol = value;
  }

  /** Its client type, which determines its limits. */
  public ClientType type() {
    return type;
  }

  public void type(ClientType value) {
    type = value;
  }

  /** Whether it is in MONITOR mode. */
  public boolean isMonitoring() {
    return monitoring;
  }

  void monitoring(boolean value) {
    monitoring = value;
  }

  /** The number of commands queued after MULTI; −1 outside a transaction. */
  public int queuedCommands() {
    return queuedCommands;
  }

  void queuedCommands(int value) {
    queuedCommands = value;
  }

  /** The size of the commands queued after MULTI. */
  public long queuedBytes() {
    return queuedCommands > 0 ? queuedBytes : 0;
  }

  void queuedBytes(long value) {
    queuedBytes = value;
  }

  /** The number of keys that it watches. */
  public int watchedKeys() {
    return watchedKeys;
  }

  void watchedKeys(int value) {
    watchedKeys = value;
  }

  /** Whether its command waits for the end of CLIENT PAUSE. */
  public boolean isPaused() {
    return paused;
  }

  void paused(boolean value) {
    paused = value;
  }

  /** The last command, by its full name. */
  public String lastCommand() {
    return lastCommand;
  }

  /**
   * Skips the write if the value is unchanged, as it usually is, because a volatile write costs a
   * fence.
   */
  @SuppressWarnings("ReferenceEquality") // a command's name is always the same instance
  void lastCommand(String value) {
    if (lastCommand != value) {
      lastCommand = value;
    }
  }

  /** Records that requests have arrived. */
  void active(long nowNanos) {
    lastNanos = nowNanos;
  }

  long idleNanos(long nowNanos) {
    return nowNanos - lastNanos;
  }

  /** Seconds since the last request. */
  public long idleSeconds() {
    return TimeUnit.NANOSECONDS.toSeconds(Math.max(0, idleNanos(context.nanoTime())));
  }

  /** Seconds since the connection was opened. */
  public long ageSeconds() {
    return TimeUnit.NANOSECONDS.toSeconds(context.nanoTime() - createdNanos);
  }

  /** Restores the state of a new connection, for RESET. */
  void reset() {
    name(NO_NAME);
    noEvict(false);
    noTouch(false);
    readOnly(false);
    database(0);
    protocol(Protocol.RESP2);
  }
}
