package io.flotilla.node.acl;

import io.flotilla.node.errands.ClusterReach;
import io.flotilla.node.errands.MetadataEdits;
import io.flotilla.node.errands.MetadataEdits.Finding;
import io.flotilla.node.errands.MultiStepChange;
import io.flotilla.node.errands.Patience;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.PutUser;
import io.flotilla.proto.metadata.User;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * The cluster's users, changed from this node: read behind a barrier, edit, compare-and-set, and
 * wait until every node obeys.
 *
 * <p>Calls block. Whatever goes wrong is thrown as a {@link CommandException}.
 */
public final class ClusterUsers {
  /** How long the metadata may take, and then how long a node may be silent. */
  public static final Duration TIMEOUT = Duration.ofSeconds(5);

  /** Older programs obey no users. */
  public static final int LEVEL = 2;

  private final ClusterReach cluster;
  private final MetadataEdits edits;
  private final Predicate<String> isCommand;
  private final Supplier<String> nodePassword;
  private final Duration timeout;

  /**
   * The users of this cluster.
   *
   * @param isCommand whether Redis has a command of this full name
   * @param nodePassword this node's {@code requirepass}
   */
  public ClusterUsers(
      ClusterReach cluster,
      Predicate<String> isCommand,
      Supplier<String> nodePassword,
      Duration timeout) {
    this.cluster = cluster;
    this.edits = new MetadataEdits(cluster);
    this.isCommand = isCommand;
    this.nodePassword = nodePassword;
    this.timeout = timeout;
  }

  /** A node's own password becomes the cluster's only where the rules touch passwords. */
  void set(String name, List<String> rules) {
    boolean ofPasswords =
        rules.stream().anyMatch(rule -> rule.matches("(?is)[<>#!].*|nopass|resetpass|reset"));
    put(
        name,
        stored -> {
          Account before = stored.orElseGet(() -> Account.fresh(name));
          return Optional.of(
              AccountEdit.apply(
                  ofPasswords ? before.under(nodePassword.get()) : before, rules, isCommand));
        });
    awaitAllNodes();
  }

  /** How many of them there were. */
  int delete(List<String> names) {
    if (names.contains(Account.DEFAULT_NAME)) {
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
    MetadataState state = edits.newest(new Patience(timeout));
    if (state.getFeatureLevel() < LEVEL) {
      return names; // the first deletion refuses
    }
    Set<String> known = new HashSet<>();
    state.getUsersList().forEach(user -> known.add(user.getName()));
    return names.stream().distinct().filter(known::contains).toList();
  }

  /**
   * Makes the users of one of Redis's ACL files as they stand there, once all its lines make sense;
   * other users stay.
   *
   * @return their names
   */
  public List<String> load(String file) {
    Map<String, Account> accounts = new LinkedHashMap<>();
    List<String> lines =
        Ascii.text(file.getBytes(StandardCharsets.UTF_8)).lines().map(String::trim).toList();
    for (int i = 0; i < lines.size(); i++) {
      try {
        if (!lines.get(i).isEmpty() && !lines.get(i).startsWith("#")) {
          read(List.of(lines.get(i).split("[ \t]+", -1)), accounts);
        }
      } catch (CommandException wrong) {
        throw new CommandException(
            wrong.reply().text().replaceFirst("^ERR ", "ERR line " + (i + 1) + ": "));
      }
    }
    Set<String> all = new HashSet<>(accounts.keySet());
    cluster.metadata().getUsersList().forEach(user -> all.add(user.getName()));
    checkCount(all.size());
    MultiStepChange puts = new MultiStepChange();
    // The default user last: if this breaks off, nobody is locked out.
    accounts.values().stream()
        .sorted(Comparator.comparing(account -> account.name().equals(Account.DEFAULT_NAME)))
        .forEachOrdered(
            account -> puts.change(() -> put(account.name(), stored -> Optional.of(account))));
    awaitAllNodes();
    return accounts.keySet().stream()
        .map(name -> new String(Ascii.bytes(name), StandardCharsets.UTF_8))
        .toList();
  }

  private void read(List<String> words, Map<String, Account> accounts) {
    if (words.size() < 2 || !words.getFirst().equalsIgnoreCase("user")) {
      throw new CommandException("ERR it should begin with 'user' and a name");
    }
    String name = words.get(1);
    Account account =
        AccountEdit.apply(Account.fresh(name), words.subList(2, words.size()), isCommand);
    if (name.getBytes(StandardCharsets.UTF_8).length > MetadataLimits.MAX_NAME_BYTES
        || account.bornAt(Long.MAX_VALUE).stored().size() > MetadataLimits.MAX_VALUE_BYTES) {
      throw new CommandException("ERR the user's name or rules are too long");
    }
    if (accounts.put(name, account) != null) {
      throw new CommandException("ERR Duplicate user '" + name + "' found");
    }
  }

  private static void checkCount(int users) {
    if (users > MetadataLimits.MAX_OBJECTS) {
      throw new CommandException(
          "ERR a cluster has at most " + MetadataLimits.MAX_OBJECTS + " users");
    }
  }

  /** Whether the user was there before. */
  private boolean put(String name, UnaryOperator<Optional<Account>> edit) {
    Patience patience = new Patience(timeout);
    while (!patience.left().isZero()) {
      MetadataState state = edits.newest(patience);
      if (state.getFeatureLevel() < LEVEL) {
        throw new CommandException("ERR users come with 'flotilla upgrade finalize'");
      }
      Optional<Account> before =
          find(state, name)
              .map(NodeUsers::accountOf)
              .or(() ->
                  Optional.of(Account.DEFAULT).filter(unchanged -> unchanged.name().equals(name)));
      long birth = before.map(Account::birth).orElse(state.getVersion());
      PutUser.Builder put = PutUser.newBuilder().setName(name);
      edit.apply(before).map(account -> account.bornAt(birth).stored()).ifPresent(put::setRules);
      if (before.isEmpty() && !put.hasRules()) {
        return false;
      }
      checkCount(state.getUsersCount() + (before.isEmpty() ? 1 : 0));
      if (edits.commit(
              MetadataEntry.newBuilder().setIfVersion(state.getVersion()).setPutUser(put).build(),
              patience,
              now -> inspect(put.build(), state, now))
          != null) {
        return before.isPresent();
      }
    }
    throw new CommandException("TIMEOUT outcome unknown: others keep changing the metadata");
  }

  private static Optional<User> find(MetadataState state, String name) {
    return state.getUsersList().stream().filter(user -> user.getName().equals(name)).findAny();
  }

  /** Whether an attempt whose reply was lost has changed the user. */
  private static Finding inspect(PutUser put, MetadataState before, MetadataState now) {
    Optional<User> user = find(now, put.getName());
    if (user.equals(find(before, put.getName()))) {
      return Finding.NOT_APPLIED;
    }
    boolean asWanted =
        user.map(found -> found.getRules().equals(put.getRules())).orElse(!put.hasRules());
    return asWanted ? Finding.APPLIED : Finding.UNKNOWN;
  }

  /**
   * Waits until all nodes obey the users that the cluster has now; the names of those that have not
   * confirmed it in time.
   */
  public static List<String> awaitObeyed(ClusterReach cluster) {
    return silentNodes(cluster, new MetadataEdits(cluster).newest(new Patience(TIMEOUT)), TIMEOUT);
  }

  private static List<String> silentNodes(
      ClusterReach cluster, MetadataState state, Duration timeout) {
    List<Node> open = new ArrayList<>(state.getNodesList());
    new Patience(timeout)
        .until(() -> {
          open.removeIf(node -> cluster.usersVersion(node.getId()) >= state.getVersion());
          return open.isEmpty();
        });
    return open.stream().map(Node::getName).sorted().toList();
  }

  private void awaitAllNodes() {
    List<String> silent = silentNodes(cluster, cluster.metadata(), timeout);
    if (!silent.isEmpty()) {
      throw new CommandException(
          "UNCONFIRMED The rule is stored, but not confirmed by node "
              + String.join(", ", silent)
              + ", which goes by the old one until it hears of it");
    }
  }
}
