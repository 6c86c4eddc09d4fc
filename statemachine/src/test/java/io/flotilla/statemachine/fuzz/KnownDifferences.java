package io.flotilla.statemachine.fuzz;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.ServerVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Known differences between each oracle and Flotilla, and replies that differ between any two
 * servers. Each has a stated reason; nothing else may differ.
 */
final class KnownDifferences {
  /** Maximum clock skew between the two sides during a run. */
  private static final long TOLERANCE_MILLIS = 120_000;

  /** Hash table iteration order is unspecified. */
  private static final Set<String> UNORDERED_COMMANDS =
      Set.of("HGETALL", "HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "KEYS");

  private static final Set<String> TTL_COMMANDS =
      Set.of("TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME");

  private static final Set<String> STRING_ENCODINGS = Set.of("int", "embstr", "raw");

  /**
   * XINFO fields that depend on time or on the radix tree, or that were changed or added in 7.2.
   */
  private static final Set<String> IGNORED_XINFO_FIELDS =
      Set.of("radix-tree-nodes", "radix-tree-keys", "idle", "inactive", "seen-time", "active-time");

  private static final Pattern SIGNED_ZERO = Pattern.compile("-0(?![0-9]|\\.[0-9]*[1-9])");

  private static final int PAYLOAD_FOOTER_BYTES = 10;
  private static final int RDB_VERSION_7_2 = 11;

  private KnownDifferences() {}

  /** Whether the replies are equal apart from known differences. */
  static boolean same(
      FuzzCommand line, Reply ours, Reply theirs, int protocol, ServerVersion oracle) {
    String name = line.name();
    if (UNORDERED_COMMANDS.contains(name)) {
      return Notation.format(Notation.sorted(normalize(ours, protocol)))
          .equals(Notation.format(Notation.sorted(theirs)));
    }
    if (ReplyEquivalence.same(ours, theirs, protocol)) {
      return true;
    }
    // slot checks belong to the node, and Redis has its own way of locating keys
    if (isError(theirs, "CROSSSLOT") && ours instanceof Reply.Error) {
      return true;
    }
    if (oracle.isBefore("7.2") && changedInRedis72(line, ours, theirs)) {
      return true;
    }
    if (TTL_COMMANDS.contains(name)) {
      return isNear(ours, theirs, name.startsWith("P") ? 1 : 1000);
    }
    return switch (name) {
      case "HTTL", "HEXPIRETIME" -> areNear(ours, theirs, 1000);
      case "HPTTL", "HPEXPIRETIME" -> areNear(ours, theirs, 1);
      // our payloads are not compressed; their contents are compared by restoring them
      case "DUMP" -> ours instanceof Reply.Bulk && theirs instanceof Reply.Bulk;
      case "SORT", "SORT_RO" ->
          matchesUnsorted(line, normalize(ours, protocol), theirs)
              || isStaleErrnoError(line, ours, theirs);
      // with COUNT, Redis uses a partial sort that leaves ties in unspecified order
      case "GEOSEARCH", "GEORADIUS", "GEORADIUS_RO", "GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO" ->
          hasOption(line, "COUNT")
              && Notation.format(Notation.sorted(normalize(ours, protocol)))
                  .equals(Notation.format(Notation.sorted(theirs)));
      case "OBJECT" ->
          (isCollectionEncoding(ours) && isCollectionEncoding(theirs))
              // INCRBYFLOAT stores an integer result as text, which only OBJECT ENCODING reveals
              || (isText(ours, "int") && isText(theirs, "embstr"))
              // PFADD and PFDEBUG unshare a short value even if they change nothing, and Redis 8
              // counts the key toward the limit
              || (isText(ours, "embstr") && isText(theirs, "raw"));
      case "XREADGROUP" ->
          hasOption(line, "CLAIM")
              && withoutClaimTimes(normalize(ours, protocol)).equals(withoutClaimTimes(theirs));
      case "XPENDING", "XINFO" ->
          Notation.format(comparable(line, normalize(ours, protocol)))
              .equals(Notation.format(comparable(line, theirs)));
      default -> false;
    };
  }

  private static boolean changedInRedis72(FuzzCommand line, Reply ours, Reply theirs) {
    return switch (line.name()) {
      // in cluster mode 7.2 rejects another database immediately; 7.0 keeps parsing and rejects it
      // at the end
      case "COPY" ->
          isError(ours, "ERR DB index is out of range")
              && (isError(theirs, "ERR Copying to another database")
                  || isError(theirs, "ERR syntax error"));
      // 7.2 has WITHSCORE
      case "ZRANK", "ZREVRANK" ->
          line.size() >= 4 && isError(theirs, "ERR wrong number of arguments");
      // 7.2 formats the command name as in other errors
      case "XREAD", "XREADGROUP" ->
          isError(theirs, "ERR Unbalanced " + line.name() + " list")
              && isError(
                  ours, "ERR Unbalanced '" + line.text(0).toLowerCase(Locale.ROOT) + "' list");
      default -> false;
    };
  }

  /**
   * Whether the oracle accepts the RDB version of our payload. Valkey rejects Redis's after 7.2.
   */
  static boolean canRestore(ServerVersion oracle, byte[] payload) {
    return !oracle.isValkey() || payload[payload.length - PAYLOAD_FOOTER_BYTES] <= RDB_VERSION_7_2;
  }

  /**
   * Whether the command may leave a sorted set as a skiplist in Redis that is compact here:
   * ZRANGESTORE with a range whose size 7.0 does not compute first, and SORT, which converts the
   * sorted set it reads.
   */
  static boolean mayConvertToSkiplist(FuzzCommand line) {
    return switch (line.name()) {
      case "ZRANGESTORE" -> hasOption(line, "BYLEX") || hasOption(line, "BYSCORE");
      case "SORT", "SORT_RO" -> true;
      default -> false;
    };
  }

  /** A compact sorted set stores zero as an integer, losing the sign; a skiplist keeps it. */
  static boolean equalIgnoringSignOfZero(String ours, String theirs) {
    return withoutSignOfZero(ours).equals(withoutSignOfZero(theirs));
  }

  private static String withoutSignOfZero(String text) {
    return SIGNED_ZERO.matcher(text).replaceAll("0");
  }

  /** Normalizes our reply to what a client would receive over this protocol. */
  static Reply normalize(Reply ours, int protocol) {
    return Notation.withoutDigits(protocol == 2 ? Notation.resp2(ours) : Notation.resp3(ours));
  }

  /** Whether the reply is an error with this prefix. */
  private static boolean isError(Reply reply, String prefix) {
    return reply instanceof Reply.Error error && error.text().startsWith(prefix);
  }

  /**
   * A set sorted BY a constant has no defined order; with LIMIT, only the element count can be
   * compared.
   */
  private static boolean matchesUnsorted(FuzzCommand line, Reply ours, Reply theirs) {
    if (!hasOption(line, "BY")
        || !(ours instanceof Reply.Array a)
        || !(theirs instanceof Reply.Array b)) {
      return false;
    }
    return hasOption(line, "LIMIT")
        ? a.elements().size() == b.elements().size()
        : Notation.format(Notation.sorted(a)).equals(Notation.format(Notation.sorted(b)));
  }

  /**
   * After an overflow in an earlier command, Redis's SORT treats every number as overflowing
   * because errno is still set. With STORE the two sides diverge from then on, so that case is
   * reported.
   */
  private static boolean isStaleErrnoError(FuzzCommand line, Reply ours, Reply theirs) {
    return isError(theirs, "ERR One or more scores can't be converted into double")
        && ours instanceof Reply.Array
        && !hasOption(line, "STORE");
  }

  private static boolean hasOption(FuzzCommand line, String option) {
    return IntStream.range(2, line.size()).anyMatch(i -> line.upperArg(i).equals(option));
  }

  private static boolean areNear(Reply ours, Reply theirs, long millisPerUnit) {
    return ours instanceof Reply.Array a
        && theirs instanceof Reply.Array b
        && a.elements().size() == b.elements().size()
        && IntStream.range(0, a.elements().size())
            .allMatch(i ->
                a.elements().get(i).equals(b.elements().get(i))
                    || isNear(a.elements().get(i), b.elements().get(i), millisPerUnit));
  }

  private static boolean isNear(Reply ours, Reply theirs, long millisPerUnit) {
    return ours instanceof Reply.Int a
        && theirs instanceof Reply.Int b
        && a.value() > 0
        && b.value() > 0
        && Math.abs(a.value() - b.value()) <= TOLERANCE_MILLIS / millisPerUnit;
  }

  /**
   * Listpack lists and sets, and collections created directly in the large encoding, are new in
   * 7.2. So is a ZRANGESTORE BYSCORE result that starts in the large encoding.
   */
  private static boolean isCollectionEncoding(Reply reply) {
    return reply instanceof Reply.Bulk bulk && !STRING_ENCODINGS.contains(Ascii.text(bulk.bytes()));
  }

  private static boolean isText(Reply reply, String text) {
    return reply instanceof Reply.Bulk bulk && Ascii.text(bulk.bytes()).equals(text);
  }

  private static Reply comparable(FuzzCommand line, Reply reply) {
    return line.name().equals("XPENDING") ? withoutIdleTimes(reply) : withoutTimes(reply);
  }

  /** The text of a reply without the idle times that CLAIM adds, because the clocks differ. */
  private static String withoutClaimTimes(Reply reply) {
    return Notation.inline(reply).replaceAll("\\], [0-9]+, ([0-9]+)\\]", "], $1]");
  }

  /** Pending entries without their idle times, because the clocks differ. */
  private static Reply withoutIdleTimes(Reply reply) {
    if (!(reply instanceof Reply.Array all)) {
      return reply;
    }
    List<Reply> result = new ArrayList<>();
    for (Reply each : all.elements()) {
      if (each instanceof Reply.Array entry && entry.elements().size() == 4) {
        List<Reply> elements = new ArrayList<>(entry.elements());
        elements.set(2, Reply.ZERO);
        result.add(Reply.array(elements));
      } else {
        result.add(each);
      }
    }
    return Reply.array(result);
  }

  /**
   * XINFO without its time and radix tree fields, matched by name in a map or a flat array. Also
   * zeroes delivery times of pending entries, recognized as integers in the range of Unix
   * milliseconds.
   */
  private static Reply withoutTimes(Reply reply) {
    return switch (reply) {
      case Reply.Map map -> new Reply.Map(withoutTimes(map.keysAndValues()));
      case Reply.Array array -> Reply.array(withoutTimes(array.elements()));
      case Reply.Int number when number.value() > 1_000_000_000_000L -> Reply.ZERO;
      default -> reply;
    };
  }

  private static List<Reply> withoutTimes(List<? extends Reply> elements) {
    List<Reply> result = new ArrayList<>();
    for (int i = 0; i < elements.size(); i++) {
      if (elements.get(i) instanceof Reply.Bulk name
          && IGNORED_XINFO_FIELDS.contains(Ascii.text(name.bytes()))) {
        i++;
      } else {
        result.add(withoutTimes(elements.get(i)));
      }
    }
    return result;
  }
}
