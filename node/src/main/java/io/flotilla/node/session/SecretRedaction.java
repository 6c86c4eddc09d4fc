package io.flotilla.node.session;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.Arrays;
import java.util.function.IntPredicate;

/** Keeps passwords out of MONITOR and SLOWLOG. */
final class SecretRedaction {
  private static final byte[] REDACTED = Ascii.bytes("(redacted)");

  private SecretRedaction() {}

  /** The arguments with secrets redacted. */
  static byte[][] redacted(ClientRequest request) {
    byte[][] argv = request.arguments();
    IntPredicate secret =
        switch (request.entry().command().fullName()) {
          case "auth", "hello" -> index -> true;
          case "acl|setuser", "acl|dryrun" -> index -> index > 1;
          case "config|set" ->
              index -> Ascii.text(argv[index - 1]).matches("(?i).*pass|masterauth|masteruser");
          case "migrate" ->
              index ->
                  index > 6
                      && (Ascii.equalsIgnoreCase(argv[index - 1], "AUTH")
                          || Ascii.equalsIgnoreCase(argv[index - 1], "AUTH2")
                          || Ascii.equalsIgnoreCase(argv[index - 2], "AUTH2"));
          default -> index -> false;
        };
    byte[][] shown = new byte[argv.length][];
    Arrays.setAll(shown, index -> index > 0 && secret.test(index) ? REDACTED : argv[index]);
    return shown;
  }
}
