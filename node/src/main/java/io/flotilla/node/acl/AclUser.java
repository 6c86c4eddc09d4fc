package io.flotilla.node.acl;

import com.google.protobuf.ByteString;
import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.node.heap.SharedPermissions;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.acl.Selector;
import io.flotilla.statemachine.bytes.Ascii;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;

/**
 * An ACL user: its credentials and permissions. In all strings, one char represents one byte.
 *
 * @param hashes SHA-256 of each password, in hexadecimal; empty if any password is accepted
 * @param creationVersion the metadata version at which the user was created; distinguishes it from
 *     an earlier user with the same name
 */
record AclUser(
    boolean enabled,
    boolean noPassword,
    List<String> hashes,
    boolean sanitizes,
    Permissions permissions,
    long creationVersion) {
  static final String DEFAULT_NAME = "default";

  /** The default user before any modification. */
  static final AclUser DEFAULT = new AclUser(true, true, List.of(), true, Permissions.ALL, 0);

  /** The objects and flags of a user, stored and parsed, and its entries in maps. */
  private static final int BYTES = 1024;

  /** A hash as a string, and in the copies of the stored form. */
  private static final int HASH_BYTES = 112 + 66 * MetadataMemory.STORED_COPIES;

  /** So that a password can be rotated on a full heap. */
  private static final int MIN_COUNTED_HASHES = 2;

  /** Returns a disabled user with no permissions. */
  static AclUser newUser(String name) {
    return new AclUser(
        false, false, List.of(), true, new Permissions(name, List.of(new Selector())), -1);
  }

  /** Parses the output of {@link #serialize}. */
  static AclUser parse(ByteString serialized) {
    String text = serialized.toString(StandardCharsets.ISO_8859_1);
    int end = text.indexOf('\n');
    List<String> tokens = List.of(text.substring(0, Math.max(0, end)).split(" ", -1));
    return new AclUser(
        tokens.contains("on"),
        tokens.contains("nopass"),
        tokens.stream()
            .filter(token -> token.startsWith("#"))
            .map(token -> token.substring(1))
            .toList(),
        tokens.contains("sanitize-payload"),
        SharedPermissions.parse(text.substring(end + 1)),
        tokens.getFirst().matches("[0-9]{1,18}") ? Long.parseLong(tokens.getFirst()) : -1);
  }

  /**
   * Returns the form stored in the metadata and in backups: one line of authentication rules, then
   * the permissions.
   */
  ByteString serialize() {
    return ByteString.copyFrom(
        creationVersion + " " + authRules() + "\n" + permissions.text(),
        StandardCharsets.ISO_8859_1);
  }

  /** An upper bound on the heap of all its forms on one node. It does not depend on the flags. */
  long heapBytes() {
    return BYTES
        + (long) HASH_BYTES * Math.max(MIN_COUNTED_HASHES, hashes.size())
        + (long) MetadataMemory.STORED_COPIES * (name().length() + permissions.text().length())
        + permissions.heapBytes();
  }

  AclUser withCreationVersion(long version) {
    return new AclUser(enabled, noPassword, hashes, sanitizes, permissions, version);
  }

  /** Returns this user with the other user's passwords. */
  AclUser withPasswordsOf(AclUser other) {
    return new AclUser(
        enabled, other.noPassword, other.hashes, sanitizes, permissions, creationVersion);
  }

  String name() {
    return permissions.user();
  }

  static String hash(byte[] password) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(password));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK provides SHA-256", e);
    }
  }

  boolean acceptsPassword(byte[] password) {
    byte[] given = Ascii.bytes(hash(password));
    return enabled
        && (noPassword
            || hashes.stream().anyMatch(each -> MessageDigest.isEqual(Ascii.bytes(each), given)));
  }

  /**
   * Applies a node's {@code client.password-file}, which takes effect only while the cluster's
   * default user has no password.
   */
  AclUser withNodePassword(String nodePassword) {
    return noPassword && !nodePassword.isEmpty() && name().equals(DEFAULT_NAME)
        ? new AclUser(
            enabled,
            false,
            List.of(hash(Ascii.bytes(nodePassword))),
            sanitizes,
            permissions,
            creationVersion)
        : this;
  }

  /**
   * Payloads are always sanitized; the flag is stored only for tools that compare what they read
   * with what they set.
   */
  List<String> flags() {
    String state = enabled ? "on" : "off";
    String payloads = sanitizes ? "sanitize-payload" : "skip-sanitize-payload";
    return noPassword ? List.of(state, "nopass", payloads) : List.of(state, payloads);
  }

  private String authRules() {
    return String.join(" ", flags())
        + hashes.stream().map(each -> " #" + each).collect(Collectors.joining());
  }

  /** Formats the user as in ACL LIST and Redis's ACL file. */
  String toAclLine() {
    List<Selector> selectors = permissions.selectors();
    return "user "
        + name()
        + " "
        + authRules()
        + " "
        + selectors.getFirst()
        + selectors.stream().skip(1).map(each -> " (" + each + ")").collect(Collectors.joining());
  }
}
