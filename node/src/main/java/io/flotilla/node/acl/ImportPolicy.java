package io.flotilla.node.acl;

import io.flotilla.statemachine.command.CommandException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Finds the users of an ACL file that would admit a client which the cluster rejects now: one
 * without a password, or one with another password of the default user.
 */
final class ImportPolicy {
  private final Function<String, Optional<AclUser>> stored;
  private final AclUser storedDefault;
  private final AclUser effectiveDefault;
  private final boolean isOpen;

  /** A default user that needs a password also ends protected mode. */
  private final boolean staysOpen;

  ImportPolicy(
      Function<String, Optional<AclUser>> stored, String nodePassword, Map<String, AclUser> file) {
    this.stored = stored;
    this.storedDefault = stored.apply(AclUser.DEFAULT_NAME).orElse(AclUser.DEFAULT);
    this.effectiveDefault = storedDefault.withNodePassword(nodePassword);
    this.isOpen = needsNoPassword(effectiveDefault) && effectiveDefault.permissions().allowsAll();
    this.staysOpen =
        isOpen && needsNoPassword(file.getOrDefault(AclUser.DEFAULT_NAME, effectiveDefault));
  }

  private static boolean needsNoPassword(AclUser user) {
    return user.enabled() && user.noPassword();
  }

  boolean weakensAuthentication(AclUser user) {
    if (!user.name().equals(AclUser.DEFAULT_NAME)) {
      return !staysOpen
          && needsNoPassword(user)
          && !stored.apply(user.name()).filter(before -> isEquallyOpen(before, user)).isPresent();
    }
    if (isOpen) {
      return false;
    }
    if (user.enabled() && !storedDefault.enabled()) {
      return true;
    }
    return user.noPassword()
        ? !isEquallyOpen(storedDefault, user)
        : !effectiveDefault.noPassword() && !effectiveDefault.hashes().containsAll(user.hashes());
  }

  private static boolean isEquallyOpen(AclUser before, AclUser user) {
    return before.noPassword()
        && (before.enabled() || !user.enabled())
        && before.permissions().text().equals(user.permissions().text());
  }

  /** Returns the user, unless it is the default user and that has changed during the import. */
  AclUser recheck(AclUser user, Optional<AclUser> current) {
    if (user.name().equals(AclUser.DEFAULT_NAME)
        && !current.orElse(AclUser.DEFAULT).toAclLine().equals(storedDefault.toAclLine())) {
      throw new CommandException("ERR the default user has changed during the import: repeat it");
    }
    return user;
  }
}
