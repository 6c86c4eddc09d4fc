package io.flotilla.statemachine.log;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Finds the cached scripts that a forwarded item needs. A shard that lacks one does not run the
 * item, so that the item's origin can first fetch the script from another shard.
 */
public final class ScriptReferences {
  private static final int DIGEST_LENGTH = 40;

  /**
   * The last command of a transaction that must run although scripts are missing. No client can
   * queue it, and its origin drops its reply.
   */
  private static final byte[][] NO_FETCH = {Ascii.bytes("SCRIPT"), Ascii.bytes("NOFETCH")};

  private ScriptReferences() {}

  /** The lowercase digests that the item needs, up to as many distinct ones as the limit. */
  public static Collection<String> digests(BatchItem item, int limit) {
    if (item instanceof BatchItem.Single single) {
      return isCallByDigest(single.argv()) ? List.of(digest(single.argv()[1])) : List.of();
    }
    if (!(item instanceof BatchItem.Transaction transaction) || isWithoutFetching(transaction)) {
      return List.of();
    }
    Set<String> digests = new LinkedHashSet<>();
    for (byte[][] argv : transaction.commands()) {
      if (isCallByDigest(argv) && digests.size() < limit) {
        digests.add(digest(argv[1]));
      } else if (isSubcommand(argv, "EXISTS") || isSubcommand(argv, "SHOW")) {
        for (int i = 2; i < argv.length && digests.size() < limit; i++) {
          if (argv[i].length == DIGEST_LENGTH) {
            digests.add(digest(argv[i]));
          }
        }
      }
    }
    return digests;
  }

  /** Returns the transaction with one more command, which lets it run without its scripts. */
  public static BatchItem.Transaction withoutFetching(BatchItem.Transaction transaction) {
    List<byte[][]> commands = new ArrayList<>(transaction.commands());
    commands.add(NO_FETCH);
    return new BatchItem.Transaction(transaction.watched(), commands, transaction.caller());
  }

  /** Whether the transaction is a result of {@link #withoutFetching}. */
  public static boolean isWithoutFetching(BatchItem.Transaction transaction) {
    List<byte[][]> commands = transaction.commands();
    return !commands.isEmpty() && isSubcommand(commands.getLast(), "NOFETCH");
  }

  /** Whether the arguments name this subcommand of SCRIPT. */
  public static boolean isSubcommand(byte[][] argv, String name) {
    return argv.length > 1
        && Ascii.equalsIgnoreCase(argv[0], "SCRIPT")
        && Ascii.equalsIgnoreCase(argv[1], name);
  }

  /** A call with an invalid number of keys fails before it needs its script. */
  private static boolean isCallByDigest(byte[][] argv) {
    if (argv.length < 3
        || argv[1].length != DIGEST_LENGTH
        || !(Ascii.equalsIgnoreCase(argv[0], "EVALSHA")
            || Ascii.equalsIgnoreCase(argv[0], "EVALSHA_RO"))) {
      return false;
    }
    long keys = Integers.isStrict(argv[2]) ? Integers.parseStrict(argv[2]) : -1;
    return keys >= 0 && keys <= argv.length - 3;
  }

  private static String digest(byte[] argument) {
    return Ascii.text(argument).toLowerCase(Locale.ROOT);
  }
}
