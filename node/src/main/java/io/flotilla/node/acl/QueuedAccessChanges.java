package io.flotilla.node.acl;

import com.google.protobuf.ByteString;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.HelloArguments;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Predicts a session's permissions at each position of a transaction, without changing anything.
 *
 * <p>Redis checks each command of EXEC just before it runs, so AUTH or ACL SETUSER affects the
 * commands after it. Here the data commands run first, as one log entry, and the node commands run
 * afterward. The effect of the node commands must therefore be known in advance.
 */
final class QueuedAccessChanges {
  private static final Set<String> COMMANDS =
      Set.of("auth", "hello", "acl|setuser", "acl|deluser", "config|set");

  private final Map<String, AclUser> stored;
  private final ClusterUsers cluster;
  private final String nodePassword;

  /** The stored forms of the edited users. Parsed rules can take 40 times as much. */
  private final Map<String, ByteString> edited = new HashMap<>();

  private final Set<String> deleted = new HashSet<>();

  /** Rules by user, applied on demand, because most users never matter to the transaction. */
  private final Map<String, List<List<String>>> pendingRules = new HashMap<>();

  private String name;

  /** The session's user, or null if it has not been looked up since it changed. */
  private @Nullable AclUser current;

  /** Whether the session's user was deleted; a new user with the same name does not replace it. */
  private boolean orphaned;

  QueuedAccessChanges(
      Map<String, AclUser> stored,
      ClusterUsers cluster,
      String nodePassword,
      String name,
      boolean orphaned) {
    this.stored = stored;
    this.cluster = cluster;
    this.nodePassword = nodePassword;
    this.name = name;
    this.orphaned = orphaned;
  }

  /** Whether the command can change a session's user or a user's rules. */
  static boolean isChange(ClientRequest request) {
    return COMMANDS.contains(request.entry().command().fullName());
  }

  /** The session's permissions after the commands added so far. */
  Permissions permissions() {
    if (current == null) {
      AclUser user = orphaned ? null : user(name);
      current = user == null ? AclUser.newUser(name) : user;
    }
    return current.permissions();
  }

  /** Adds the effect of a command that is going to run. */
  void add(ClientRequest request) {
    add(request.entry().command().fullName(), request.arguments());
  }

  void add(String fullName, byte[][] argv) {
    switch (fullName) {
      case "auth" -> auth(argv);
      case "hello" -> hello(argv);
      case "acl|setuser" -> addRules(Ascii.text(argv[2]), texts(argv, 3));
      case "acl|deluser" -> delete(texts(argv, 2));
      case "config|set" -> configSet(argv);
      default -> {}
    }
  }

  private static List<String> texts(byte[][] argv, int from) {
    return Arrays.stream(argv).skip(from).map(Ascii::text).toList();
  }

  private void auth(byte[][] argv) {
    if (argv.length == 3) {
      authenticate(Ascii.text(argv[1]), argv[2]);
      return;
    }
    AclUser user = user(AclUser.DEFAULT_NAME);
    // Without a username, AUTH fails unless the default user has a password.
    if (argv.length == 2 && user != null && !user.withNodePassword(nodePassword).noPassword()) {
      authenticate(AclUser.DEFAULT_NAME, argv[1]);
    }
  }

  private void hello(byte[][] argv) {
    try {
      HelloArguments hello = HelloArguments.parse(argv);
      byte[] user = hello.user();
      byte[] password = hello.password();
      if (user != null && password != null) {
        authenticate(Ascii.text(user), password);
      }
    } catch (CommandException invalid) {
      // The command fails in the same way when it runs.
    }
  }

  private void authenticate(String as, byte[] password) {
    AclUser user = user(as);
    if (user != null && user.withNodePassword(nodePassword).acceptsPassword(password)) {
      name = as;
      current = user;
      orphaned = false;
    }
  }

  /** With more parameters the command may fail, so its password is not assumed to be valid. */
  private void configSet(byte[][] argv) {
    if (argv.length == 4
        && Ascii.equalsIgnoreCase(argv[2], "REQUIREPASS")
        && (argv[3].length > 0 || nodePassword.isEmpty())) {
      addRules(AclUser.DEFAULT_NAME, ClusterUsers.requirepassRules(Ascii.text(argv[3])));
    }
  }

  private void addRules(String user, List<String> rules) {
    pendingRules.computeIfAbsent(user, any -> new ArrayList<>()).add(rules);
    current = user.equals(name) ? null : current;
  }

  private void delete(List<String> names) {
    if (names.contains(AclUser.DEFAULT_NAME)) {
      return;
    }
    for (String each : names) {
      deleted.add(each);
      edited.remove(each);
      pendingRules.remove(each);
      orphaned |= each.equals(name);
      current = orphaned ? null : current;
    }
  }

  private @Nullable AclUser user(String named) {
    ByteString form = edited.get(named);
    AclUser user = form == null ? null : AclUser.parse(form);
    if (user == null && !deleted.contains(named)) {
      user = stored.get(named);
    }
    for (List<String> rules : pendingRules.getOrDefault(named, List.of())) {
      try {
        AclUser changed = cluster.edit(user == null ? AclUser.newUser(named) : user, rules);
        form = changed.serialize();
        if (form.size() <= MetadataLimits.MAX_VALUE_BYTES) { // The metadata rejects a longer one.
          user = changed;
          edited.put(named, form);
        }
      } catch (CommandException invalid) {
        // The command fails in the same way when it runs.
      }
    }
    pendingRules.remove(named);
    return user;
  }
}
