package io.flotilla.node.session;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.Arrays;
import java.util.function.IntPredicate;

/** Keeps passwords out of MONITOR and SLOWLOG. */
final class Secrets {
  private static final byte[] REDACTED = Ascii.bytes("(redacted)");

  private Secrets() {}

  /** The arguments as others may see them. */
  static byte[][] redacted(ClientRequest request) {
    byte[][] argv = request.arguments();
    IntPredicate secret =
        switch (request.entry().command().fullName()) {
          case "auth", "hello" -> place -> true;
          case "acl|setuser", "acl|dryrun" -> place -> place > 1;
          case "config|set" ->
              place -> Ascii.text(argv[place - 1]).matches("(?i).*pass|masterauth|masteruser");
          case "migrate" ->
              place ->
                  place > 6
                      && (Ascii.spells(argv[place - 1], "AUTH")
                          || Ascii.spells(argv[place - 1], "AUTH2")
                          || Ascii.spells(argv[place - 2], "AUTH2"));
          default -> place -> false;
        };
    byte[][] shown = new byte[argv.length][];
    Arrays.setAll(shown, place -> place > 0 && secret.test(place) ? REDACTED : argv[place]);
    return shown;
  }
}
