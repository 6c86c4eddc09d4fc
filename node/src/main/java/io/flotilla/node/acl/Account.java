package io.flotilla.node.acl;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.access.Selector;
import io.flotilla.statemachine.bytes.Ascii;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;

/**
 * A user: whether and by what he logs in, and what he may do then. In all texts a char is a byte.
 *
 * @param hashes SHA-256 of each password, in hexadecimal; none where any password will do
 * @param birth the version of the metadata when he was made, which tells him from an earlier user
 *     of his name
 */
record Account(
    boolean enabled,
    boolean anyPassword,
    List<String> hashes,
    boolean sanitizes,
    Rights rights,
    long birth) {
  static final String DEFAULT_NAME = "default";

  /** As long as nobody has changed it. */
  static final Account DEFAULT = new Account(true, true, List.of(), true, Rights.ALL, 0);

  /** One that cannot log in, and may do nothing. */
  static Account fresh(String name) {
    return new Account(
        false, false, List.of(), true, new Rights(name, List.of(new Selector())), -1);
  }

  /** Reads {@link #stored}. */
  static Account parse(ByteString stored) {
    String text = stored.toString(StandardCharsets.ISO_8859_1);
    int end = text.indexOf('\n');
    List<String> words = List.of(text.substring(0, Math.max(0, end)).split(" ", -1));
    return new Account(
        words.contains("on"),
        words.contains("nopass"),
        words.stream().filter(word -> word.startsWith("#")).map(word -> word.substring(1)).toList(),
        words.contains("sanitize-payload"),
        Rights.parse(text.substring(end + 1)),
        words.getFirst().matches("[0-9]{1,18}") ? Long.parseLong(words.getFirst()) : -1);
  }

  /** As the metadata and backups keep it: a line about logging in, then the rights. */
  ByteString stored() {
    return ByteString.copyFrom(
        birth + " " + loginWords() + "\n" + rights.text(), StandardCharsets.ISO_8859_1);
  }

  Account bornAt(long version) {
    return new Account(enabled, anyPassword, hashes, sanitizes, rights, version);
  }

  String name() {
    return rights.user();
  }

  static String hash(byte[] password) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(password));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JDK has it", e);
    }
  }

  boolean takes(byte[] password) {
    byte[] given = Ascii.bytes(hash(password));
    return enabled
        && (anyPassword
            || hashes.stream().anyMatch(each -> MessageDigest.isEqual(Ascii.bytes(each), given)));
  }

  /**
   * As a node with this {@code requirepass} sees it: that counts while the cluster asks the default
   * user for none.
   */
  Account under(String nodePassword) {
    return anyPassword && !nodePassword.isEmpty() && name().equals(DEFAULT_NAME)
        ? new Account(
            enabled,
            false,
            List.of(hash(nodePassword.getBytes(StandardCharsets.UTF_8))),
            sanitizes,
            rights,
            birth)
        : this;
  }

  /**
   * Payloads are always checked here; the flag is kept for those who compare what they read with
   * what they set.
   */
  List<String> flags() {
    String state = enabled ? "on" : "off";
    String payloads = sanitizes ? "sanitize-payload" : "skip-sanitize-payload";
    return anyPassword ? List.of(state, "nopass", payloads) : List.of(state, payloads);
  }

  private String loginWords() {
    return String.join(" ", flags())
        + hashes.stream().map(each -> " #" + each).collect(Collectors.joining());
  }

  /** As in ACL LIST, and in Redis's file of users. */
  String line() {
    List<Selector> selectors = rights.selectors();
    return "user "
        + name()
        + " "
        + loginWords()
        + " "
        + selectors.getFirst()
        + selectors.stream().skip(1).map(each -> " (" + each + ")").collect(Collectors.joining());
  }
}
