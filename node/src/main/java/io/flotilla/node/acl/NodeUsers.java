package io.flotilla.node.acl;

import io.flotilla.node.session.Clients;
import io.flotilla.node.session.Session;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.User;
import io.flotilla.statemachine.access.RuleException;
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
 * The users that this node goes by, following the metadata.
 *
 * <pre>
 *   metadata applied ─▶ in force for new commands ─▶ each session looked at ─▶ on disk ─▶ obeyed
 * </pre>
 *
 * <p>They are kept in a file of their own, because a node that starts takes clients before it has
 * replayed the metadata, and would let them in by the rules of its cluster's first day.
 */
public final class NodeUsers {
  private static final Logger log = LoggerFactory.getLogger(NodeUsers.class);

  /** Where they outlast a restart. */
  @FunctionalInterface
  public interface Store {
    void keep(MetadataState users) throws IOException;
  }

  private final String self;
  private final Store store;
  private final Executor inOrder;
  private volatile Map<String, Account> accounts;
  private volatile long obeyedVersion;

  // Written by who follows the metadata.
  private volatile MetadataState followed;
  private volatile boolean unknown;

  /** Touched in order: whether the file lacks the newest change. */
  private boolean unkept;

  /**
   * The users of the node with this id.
   *
   * @param kept what the store was given last; empty at first
   * @param inOrder runs one task after the other, which may block
   */
  public NodeUsers(String self, MetadataState kept, Store store, Executor inOrder) {
    this.self = self;
    this.store = store;
    this.inOrder = inOrder;
    this.followed = kept;
    this.accounts = accountsOf(kept.getUsersList(), List.of(), Map.of());
  }

  /** By name, with the default user; those that were the same before are not read again. */
  private static Map<String, Account> accountsOf(
      List<User> users, List<User> before, Map<String, Account> read) {
    Set<User> same = new HashSet<>(before);
    Map<String, Account> all = new TreeMap<>(Map.of(Account.DEFAULT_NAME, Account.DEFAULT));
    for (User user : users) {
      Account known = same.contains(user) ? read.get(user.getName()) : null;
      all.put(user.getName(), known == null ? accountOf(user) : known);
    }
    return all;
  }

  /** One that cannot be read, out of a damaged backup, can do nothing. */
  static Account accountOf(User user) {
    try {
      return Account.parse(user.getRules());
    } catch (RuleException e) {
      log.error("the rules of a user cannot be read, so he is switched off: {}", e.getMessage());
      return Account.fresh(user.getName());
    }
  }

  /** The node was taken into a cluster that had a life before it. */
  public synchronized void joinsLate() {
    unknown = !isIn(followed);
  }

  /** Whether it has not come to the metadata that name it: the users before them are history. */
  boolean areUnknown() {
    return unknown;
  }

  private boolean isIn(MetadataState state) {
    return state.getNodesList().stream().anyMatch(node -> node.getId().equals(self));
  }

  /** Another map whenever a user has changed. Any thread. */
  Map<String, Account> accounts() {
    return accounts;
  }

  /**
   * The version of the metadata whose users all sessions obey, now and after a restart. Any thread.
   */
  public long obeyedVersion() {
    return obeyedVersion;
  }

  /**
   * Takes the metadata as they are now, and tries again what could not be written; does not block.
   */
  public synchronized void follow(MetadataState state, Clients clients) {
    if (state.getVersion() < followed.getVersion()) {
      return;
    }
    boolean changed = !state.getUsersList().equals(followed.getUsersList());
    boolean joins = !isIn(followed);
    if (changed) {
      accounts = accountsOf(state.getUsersList(), followed.getUsersList(), accounts);
    }
    followed = state;
    boolean member = isIn(state);
    long version = state.getVersion();
    inOrder.execute(() -> {
      if (changed) {
        lookAt(clients.all(), joins);
      }
      if (member) {
        unknown = false;
      }
      confirm(version, changed);
    });
  }

  /** Whoever came before a new node knew its cluster's users was let in by no rule of theirs. */
  private static void lookAt(List<Session> sessions, boolean closesAll) {
    sessions.stream()
        .map(session ->
            CompletableFuture.runAsync(
                closesAll ? session.connection()::abort : () -> Login.recheck(session),
                session.connection().loop()::execute))
        .toList()
        .forEach(CompletableFuture::join);
  }

  private void confirm(long version, boolean changed) {
    unkept |= changed;
    MetadataState users = followed;
    if (users.getVersion() != version) {
      return; // The task of the newer ones is behind this one.
    }
    try {
      if (unkept) {
        store.keep(users);
      }
      unkept = false;
      obeyedVersion = users.getVersion();
    } catch (IOException e) {
      log.error("the users are in force, but cannot be written down for the next start", e);
    }
  }
}
