package io.flotilla.node.acl;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.MetadataEditor;
import io.flotilla.node.clusterwide.MetadataEditor.AttemptOutcome;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.clusterwide.MultiStepChange;
import io.flotilla.node.clusterwide.Unconfirmed;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.admin.ImportUsersResponse;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.User;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * Changes the cluster's users from this node: reads behind a barrier, edits, commits with
 * compare-and-set, and waits until every node enforces the change.
 *
 * <p>All calls block. Failures are thrown as {@link CommandException}.
 */
public final class ClusterUsers {
  /** Timeout for the metadata update, and then again for the nodes' confirmations. */
  public static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final ClusterAccess cluster;
  private final MetadataEditor editor;
  private final AbsentNames absent;
  private final Supplier<String> nodePassword;
  private final Duration timeout;

  /** Serializes changes on this node, so that waiting callers hold no parsed rules. */
  private final ReentrantLock changeLock = new ReentrantLock(true);

  /**
   * Creates an editor for the cluster's users.
   *
   * @param isCommand whether Redis has a command with this full name
   * @param nodePassword the password from this node's {@code client.password-file}
   */
  public ClusterUsers(
      ClusterAccess cluster,
      Predicate<String> isCommand,
      Supplier<String> nodePassword,
      Duration timeout) {
    this(cluster, new AbsentNames(isCommand), nodePassword, timeout);
  }

  private ClusterUsers(
      ClusterAccess cluster, AbsentNames absent, Supplier<String> nodePassword, Duration timeout) {
    this.cluster = cluster;
    this.editor = new MetadataEditor(cluster);
    this.absent = absent;
    this.nodePassword = nodePassword;
    this.timeout = timeout;
  }

  ClusterAccess cluster() {
    return cluster;
  }

  /** The users of that cluster, which is this one or the copy of a trial. */
  ClusterUsers of(ClusterAccess target) {
    return target.equals(cluster) ? this : new ClusterUsers(target, absent, nodePassword, timeout);
  }

  void set(String name, List<String> rules) {
    put(name, stored -> Optional.of(edit(stored.orElseGet(() -> AclUser.newUser(name)), rules)));
    awaitAllNodes();
  }

  /**
   * Returns the user that the rules produce, without storing it. The node's own password becomes a
   * cluster-wide password only if the rules modify passwords. Does not block.
   */
  AclUser edit(AclUser before, List<String> rules) {
    boolean changesPasswords =
        rules.stream().anyMatch(rule -> rule.matches("(?is)[<>#!].*|nopass|resetpass|reset"));
    return AclUserEdit.apply(
        changesPasswords ? before.withNodePassword(nodePassword.get()) : before,
        rules,
        absent::isValidInCommand);
  }

  /** The rules for the default user that are equivalent to setting {@code requirepass}. */
  static List<String> requirepassRules(String password) {
    return password.isEmpty() ? List.of("nopass") : List.of("resetpass", ">" + password);
  }

  /** Replaces the default user's passwords; an empty password removes them. */
  void setRequirepass(String password) {
    if (password.isEmpty() && !nodePassword.get().isEmpty()) {
      throw new CommandException(
          "ERR this node requires the password in its client.password-file whenever the cluster"
              + " has none. Remove that setting from every node first, or run ACL SETUSER default"
              + " nopass to use the file's password");
    }
    MetadataState state = editor.latest(new RetryBudget(timeout));
    if (password.isEmpty() && find(state, AclUser.DEFAULT_NAME).isEmpty()) {
      return;
    }
    if (state.getFeatureLevel() < FeatureLevel.ACL_USERS) {
      throw new CommandException(
          "ERR a cluster-wide password requires a newer feature level; run 'flotilla upgrade"
              + " finalize', or set client.password-file on every node");
    }
    set(AclUser.DEFAULT_NAME, requirepassRules(password));
  }

  /** Returns the number of users deleted. */
  int delete(List<String> names) {
    if (names.contains(AclUser.DEFAULT_NAME)) {
      throw new CommandException("ERR The 'default' user cannot be removed");
    }
    MultiStepChange deletions = new MultiStepChange();
    for (String name : names.size() > 1 ? existing(names) : names) {
      deletions.step(() -> put(name, stored -> Optional.empty()));
    }
    awaitAllNodes();
    return deletions.changes();
  }

  /** Drops unknown names after one read of the metadata, instead of one read for each. */
  private List<String> existing(List<String> names) {
    MetadataState state = editor.latest(new RetryBudget(timeout));
    if (state.getFeatureLevel() < FeatureLevel.ACL_USERS) {
      return names; // the first deletion reports the error
    }
    Set<String> known = new HashSet<>();
    state.getUsersList().forEach(user -> known.add(user.getName()));
    return names.stream().distinct().filter(known::contains).toList();
  }

  /**
   * Validates every line of a Redis ACL file, then creates or replaces the users it defines. Other
   * users are unchanged.
   *
   * @param replaceAuthentication whether to include the users that {@link ImportPolicy} skips
   * @return the users in the file, and their rules that match nothing here
   */
  public ImportUsersResponse load(String file, boolean replaceAuthentication) {
    Map<String, AclUser> users = new LinkedHashMap<>();
    List<String> lines =
        Ascii.text(file.getBytes(StandardCharsets.UTF_8))
            .lines()
            .map(line -> RedisCliOutput.unquote(line.trim()))
            .toList();
    Map<String, User> current = new HashMap<>();
    cluster.metadata().getUsersList().forEach(user -> current.put(user.getName(), user));
    long freeBytes = cluster.memory().freeBytes();
    long growthBytes = 0;
    for (int i = 0; i < lines.size(); i++) {
      try {
        if (!lines.get(i).isEmpty() && !lines.get(i).startsWith("#")) {
          AclUser user = parseLine(List.of(lines.get(i).split("[ \t]+", -1)), users);
          growthBytes +=
              user.heapBytes() - heapBytes(Optional.ofNullable(current.get(user.name())));
          MetadataMemory.require(growthBytes, freeBytes);
        }
      } catch (CommandException e) {
        throw new CommandException(
            decode(e.reply().text()).replaceFirst("^(ERR|OOM) ", "ERR line " + (i + 1) + ": "));
      }
    }
    ImportUsersResponse.Builder response = ImportUsersResponse.newBuilder();
    MetadataState latest = editor.latest(new RetryBudget(timeout));
    ImportPolicy policy =
        new ImportPolicy(
            name -> find(latest, name).map(LocalAclUsers::parseUser), nodePassword.get(), users);
    for (AclUser user : List.copyOf(users.values())) {
      if (!replaceAuthentication && policy.weakensAuthentication(user)) {
        users.remove(user.name());
        response.addSkippedUsers(decode(user.name()));
      }
    }
    Set<String> all = new HashSet<>(users.keySet());
    all.addAll(current.keySet());
    checkCount(all.size());
    MultiStepChange puts = new MultiStepChange();
    // Store the default user last, so that an interrupted import locks no client out.
    users.values().stream()
        .sorted(Comparator.comparing(user -> user.name().equals(AclUser.DEFAULT_NAME)))
        .forEachOrdered(user ->
            puts.change(() ->
                put(
                    user.name(),
                    stored ->
                        Optional.of(replaceAuthentication ? user : policy.recheck(user, stored)))));
    awaitAllNodes();
    users.forEach((name, user) -> {
      response.addUsers(decode(name));
      List<String> rules = absent.rulesOf(user);
      if (!rules.isEmpty()) {
        response.addUnmatchedRulesBuilder().setUser(decode(name)).addAllRules(rules);
      }
    });
    return response.build();
  }

  /** Decodes a string in which each char represents one byte of UTF-8. */
  private static String decode(String bytes) {
    return new String(Ascii.bytes(bytes), StandardCharsets.UTF_8);
  }

  private AclUser parseLine(List<String> tokens, Map<String, AclUser> users) {
    if (tokens.getFirst().equalsIgnoreCase("role")) {
      throw new CommandException(
          "ERR Valkey's roles are not supported: give the role's rules to each of its users");
    }
    if (tokens.size() < 2 || !tokens.getFirst().equalsIgnoreCase("user")) {
      throw new CommandException("ERR expected 'user' followed by a username");
    }
    String name = tokens.get(1);
    AclUser user =
        AclUserEdit.apply(
            AclUser.newUser(name), tokens.subList(2, tokens.size()), absent::isValidInFile);
    if (name.getBytes(StandardCharsets.UTF_8).length > MetadataLimits.MAX_NAME_BYTES
        || user.withCreationVersion(Long.MAX_VALUE).serialize().size()
            > MetadataLimits.MAX_VALUE_BYTES) {
      throw new CommandException(
          "ERR username or rules too long: the limits are "
              + MetadataLimits.MAX_NAME_BYTES
              + " and "
              + MetadataLimits.MAX_VALUE_BYTES
              + " bytes");
    }
    if (users.put(name, user) != null) {
      throw new CommandException("ERR Duplicate user '" + name + "' found");
    }
    return user;
  }

  private static long heapBytes(Optional<User> user) {
    return user.map(LocalAclUsers::parseUser).map(AclUser::heapBytes).orElse(0L);
  }

  /** The heap that this change adds on each node. */
  public static long growthBytes(PutUser put, MetadataState state) {
    User changed = User.newBuilder().setName(put.getName()).setRules(put.getRules()).build();
    return heapBytes(Optional.of(changed)) - heapBytes(find(state, put.getName()));
  }

  private static void checkCount(int users) {
    if (users > MetadataLimits.MAX_OBJECTS) {
      throw CommandException.ofLimit(
          "ERR a cluster can have at most " + MetadataLimits.MAX_OBJECTS + " users");
    }
  }

  /** Returns whether the user already existed. */
  private boolean put(String name, UnaryOperator<Optional<AclUser>> edit) {
    RetryBudget budget = new RetryBudget(timeout);
    changeLock.lock(); // callers ahead in the queue have earlier deadlines
    try {
      return put(name, edit, budget);
    } finally {
      changeLock.unlock();
    }
  }

  private boolean put(String name, UnaryOperator<Optional<AclUser>> edit, RetryBudget budget) {
    while (!budget.remaining().isZero()) {
      MetadataState state = editor.latest(budget);
      if (state.getFeatureLevel() < FeatureLevel.ACL_USERS) {
        throw new CommandException(
            "ERR ACL users require a newer feature level; run 'flotilla upgrade finalize'");
      }
      Optional<AclUser> before =
          find(state, name)
              .map(LocalAclUsers::parseUser)
              .or(() ->
                  Optional.of(AclUser.DEFAULT).filter(unchanged -> unchanged.name().equals(name)));
      long creationVersion = before.map(AclUser::creationVersion).orElse(state.getVersion());
      PutUser.Builder put = PutUser.newBuilder().setName(name);
      Optional<AclUser> after = edit.apply(before);
      after
          .map(user -> user.withCreationVersion(creationVersion).serialize())
          .ifPresent(put::setRules);
      if (before.isEmpty() && !put.hasRules()) {
        return false;
      }
      checkCount(state.getUsersCount() + (before.isEmpty() ? 1 : 0));
      cluster
          .memory()
          .require(
              after.map(AclUser::heapBytes).orElse(0L) - before.map(AclUser::heapBytes).orElse(0L));
      if (editor.commit(
              MetadataEntry.newBuilder().setIfVersion(state.getVersion()).setPutUser(put).build(),
              budget,
              now -> inspect(put.build(), state, now))
          != null) {
        return before.isPresent();
      }
    }
    throw new CommandException(
        "TIMEOUT outcome unknown: concurrent metadata changes kept conflicting");
  }

  /**
   * Returns the entry to commit for an entry from a backup. A default user without a password keeps
   * the cluster's passwords, so that a restore never opens a protected cluster.
   */
  public static MetadataEntry keepingPasswords(MetadataEntry restored, MetadataState state) {
    PutUser put = restored.getPutUser();
    Optional<User> current = find(state, AclUser.DEFAULT_NAME);
    if (!put.getName().equals(AclUser.DEFAULT_NAME) || current.isEmpty()) {
      return restored;
    }
    AclUser user =
        LocalAclUsers.parseUser(
            User.newBuilder().setName(put.getName()).setRules(put.getRules()).build());
    if (!user.noPassword()) {
      return restored;
    }
    AclUser kept = user.withPasswordsOf(LocalAclUsers.parseUser(current.get()));
    return restored.toBuilder().setPutUser(put.toBuilder().setRules(kept.serialize())).build();
  }

  private static Optional<User> find(MetadataState state, String name) {
    return state.getUsersList().stream().filter(user -> user.getName().equals(name)).findAny();
  }

  /** Determines whether an attempt whose response was lost changed the user. */
  private static AttemptOutcome inspect(PutUser put, MetadataState before, MetadataState now) {
    Optional<User> user = find(now, put.getName());
    if (user.equals(find(before, put.getName()))) {
      return AttemptOutcome.NOT_APPLIED;
    }
    boolean matches =
        user.map(found -> found.getRules().equals(put.getRules())).orElse(!put.hasRules());
    return matches ? AttemptOutcome.APPLIED : AttemptOutcome.UNKNOWN;
  }

  /**
   * Waits until all nodes enforce the cluster's current users. Returns the names of the nodes that
   * did not confirm in time.
   */
  public static List<String> awaitEnforced(ClusterAccess cluster) {
    return unconfirmedNodes(
        cluster, new MetadataEditor(cluster).latest(new RetryBudget(TIMEOUT)), TIMEOUT);
  }

  private static List<String> unconfirmedNodes(
      ClusterAccess cluster, MetadataState state, Duration timeout) {
    List<Node> pending = new ArrayList<>(state.getNodesList());
    new RetryBudget(timeout)
        .retryUntil(() -> {
          pending.removeIf(node -> cluster.usersVersion(node.getId()) >= state.getVersion());
          return pending.isEmpty();
        });
    return pending.stream().map(Node::getName).sorted().toList();
  }

  private void awaitAllNodes() {
    List<String> unconfirmed = unconfirmedNodes(cluster, cluster.metadata(), timeout);
    if (!unconfirmed.isEmpty()) {
      throw new CommandException(
          Unconfirmed.error("ACL change committed", unconfirmed, "enforce the previous rules"));
    }
  }
}
