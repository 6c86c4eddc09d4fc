package io.flotilla.node.acl;

import com.google.protobuf.ByteString;
import io.flotilla.node.metrics.Sensitive;
import io.flotilla.node.session.ClientRegistry;
import io.flotilla.node.session.Session;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.User;
import io.flotilla.statemachine.acl.AclRuleException;
import io.flotilla.statemachine.bytes.Printable;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The users that this node enforces, kept in sync with the metadata.
 *
 * <pre>
 *   metadata applied ─▶ enforced for new commands ─▶ sessions rechecked ─▶ persisted ─▶ confirmed
 * </pre>
 *
 * <p>Users are persisted in a separate file because a starting node accepts clients before it has
 * replayed the metadata, and would otherwise authenticate them against the cluster's initial rules.
 */
public final class LocalAclUsers {
  private static final Logger log = LoggerFactory.getLogger(LocalAclUsers.class);

  /** Persists the users across restarts. */
  @FunctionalInterface
  public interface Store {
    void save(MetadataState users) throws IOException;
  }

  private final String self;
  private final Store store;
  private final Executor serialExecutor;
  private volatile Map<String, AclUser> users;
  private volatile long heapBytes;
  private volatile long enforcedVersion;

  // Written by the thread that follows the metadata.
  private volatile MetadataState latestState;
  private volatile ByteString digest;
  private volatile boolean outdated;
  private volatile boolean attemptFailed;
  private long requiredVersion;

  /** Whether the file lacks the latest change. Accessed only on the serial executor. */
  private boolean dirty;

  /**
   * Creates the user set of the node with the given ID.
   *
   * @param persisted the state last written to the store; initially empty
   * @param serialExecutor runs tasks serially; the tasks may block
   */
  public LocalAclUsers(String self, MetadataState persisted, Store store, Executor serialExecutor) {
    this.self = self;
    this.store = store;
    this.serialExecutor = serialExecutor;
    this.latestState = persisted;
    this.users = parseUsers(persisted.getUsersList(), List.of(), Map.of());
    this.heapBytes = heapBytesOf(users);
    this.digest = digestOf(persisted);
  }

  private static long heapBytesOf(Map<String, AclUser> all) {
    return all.values().stream().mapToLong(AclUser::heapBytes).sum();
  }

  /**
   * Returns the users by name, including the default user. Unchanged users are not parsed again.
   */
  private static Map<String, AclUser> parseUsers(
      List<User> stored, List<User> before, Map<String, AclUser> parsed) {
    Set<User> previous = new HashSet<>(before);
    Map<String, AclUser> all = new TreeMap<>(Map.of(AclUser.DEFAULT_NAME, AclUser.DEFAULT));
    for (User user : stored) {
      AclUser known = previous.contains(user) ? parsed.get(user.getName()) : null;
      all.put(user.getName(), known == null ? parseUser(user) : known);
    }
    return all;
  }

  /** A user whose rules cannot be parsed (restored from a corrupt backup) gets no permissions. */
  static AclUser parseUser(User user) {
    try {
      return AclUser.parse(user.getRules());
    } catch (AclRuleException e) {
      log.error(
          "cannot parse a user's stored ACL rules, so the user is disabled: user={}"
              + " cause={}. Redefine it with ACL SETUSER",
          Printable.quoted(user.getNameBytes().toByteArray()),
          new Sensitive(e.getMessage()));
      return AclUser.newUser(user.getName());
    }
  }

  /** Records that this node has missed changes: it restarts, or joins an existing cluster. */
  public synchronized void markOutdated() {
    requiredVersion = Long.MAX_VALUE;
    outdated = true;
  }

  /** Whether the users may lack a change that was committed before this node started. */
  public boolean areOutdated() {
    return outdated;
  }

  /** Whether they are outdated, and an attempt to confirm them has failed. */
  public boolean cannotBeConfirmed() {
    return outdated && attemptFailed;
  }

  void markAttemptFailed() {
    attemptFailed = true;
  }

  /** Records that the users are current once the metadata has reached this version. */
  synchronized void markCurrentAt(long version, ClientRegistry clients) {
    requiredVersion = Math.min(requiredVersion, version);
    if (latestState.getVersion() >= requiredVersion) {
      serialExecutor.execute(() -> markCurrent(clients));
    }
  }

  private void markCurrent(ClientRegistry clients) {
    if (outdated) {
      outdated = false;
      clients.recheckAll();
    }
  }

  /** Equal on two nodes only if they enforce the same users. Thread-safe. */
  public ByteString digest() {
    return digest;
  }

  private static ByteString digestOf(MetadataState state) {
    byte[] all = MetadataState.newBuilder().addAllUsers(state.getUsersList()).build().toByteArray();
    return ByteString.copyFromUtf8(AclUser.hash(all));
  }

  private boolean isIn(MetadataState state) {
    return state.getNodesList().stream().anyMatch(node -> node.getId().equals(self));
  }

  /** An upper bound on the heap of all users. Thread-safe. */
  public long heapBytes() {
    return heapBytes;
  }

  /** Returns a new map instance after every user change. Thread-safe. */
  Map<String, AclUser> users() {
    return users;
  }

  /**
   * Returns the metadata version whose users are enforced for all sessions, now and after a
   * restart. Thread-safe.
   */
  public long enforcedVersion() {
    return enforcedVersion;
  }

  /**
   * Applies the current metadata and retries any failed write of the users file. Does not block.
   */
  public synchronized void follow(MetadataState state, ClientRegistry clients) {
    if (state.getVersion() < latestState.getVersion()) {
      return;
    }
    boolean changed = !state.getUsersList().equals(latestState.getUsersList());
    boolean closesSessions = outdated || !isIn(latestState);
    if (changed) {
      users = parseUsers(state.getUsersList(), latestState.getUsersList(), users);
      heapBytes = heapBytesOf(users);
      digest = digestOf(state);
    }
    latestState = state;
    long version = state.getVersion();
    boolean current = version >= requiredVersion;
    serialExecutor.execute(() -> {
      if (changed) {
        recheckSessions(clients.all(), closesSessions);
      }
      if (current) {
        markCurrent(clients);
      }
      confirm(version, changed);
    });
  }

  /**
   * Closes all sessions if they were admitted by outdated users, whose passwords may be revoked.
   */
  private static void recheckSessions(List<Session> sessions, boolean closeAll) {
    sessions.stream()
        .map(session ->
            CompletableFuture.runAsync(
                closeAll ? session.connection()::abort : () -> Login.recheck(session),
                session.connection().loop()::execute))
        .toList()
        .forEach(CompletableFuture::join);
  }

  private void confirm(long version, boolean changed) {
    dirty |= changed;
    MetadataState state = latestState;
    if (state.getVersion() != version) {
      return; // The task for the newer version is queued behind this one.
    }
    try {
      if (dirty) {
        store.save(state);
      }
      dirty = false;
      enforcedVersion = state.getVersion();
    } catch (IOException e) {
      log.error(
          "cannot save ACL users to disk, retrying; they are enforced now, but a restart"
              + " would begin with the previous rules. Check the data directory's disk",
          e);
    }
  }
}
