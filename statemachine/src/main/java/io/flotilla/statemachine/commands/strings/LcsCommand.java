package io.flotilla.statemachine.commands.strings;

import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * LCS: the longest common subsequence of two strings.
 *
 * <p>Builds the standard dynamic programming table {@code length[i][j]} for the first i and j
 * bytes, row by row. It keeps only the last row, plus one bit per cell for backtracking: whether
 * the cell above is longer than the one to the left. A comparison that takes 512 MB in Redis
 * therefore takes 16 MB here. Redis's limit on the two lengths still applies, because the running
 * time is the same.
 */
final class LcsCommand {
  /** Maximum table size: Redis allows 512 MB, at 4 bytes per cell. */
  private static final long MAX_CELLS = 512L * 1024 * 1024 / 4;

  private static final int CELLS_PER_STEP = 4;

  static List<CommandSpec> specs() {
    return List.of(
        read(
                "LCS key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
                LcsCommand::lcs)
            .summary("Finds the longest subsequence that two strings share.")
            .since("7.0.0")
            .complexity("O(N*M) for strings of N and M bytes")
            .keys(KeySpec.range(1, 1, 1, RO, ACCESS)));
  }

  private LcsCommand() {}

  /** The parsed options. */
  private record Query(
      boolean length, boolean matches, long minMatchLength, boolean matchLengths) {}

  private static Reply lcs(ReadContext context, Arguments arguments) {
    Value first = context.readAny(arguments.at(1));
    Value second = context.readAny(arguments.at(2));
    if (isOtherThanString(first) || isOtherThanString(second)) {
      throw new CommandException("ERR The specified keys must contain string values");
    }
    Query query = options(arguments);
    StringValue a = first instanceof StringValue string ? string : StringValue.of(new byte[0]);
    StringValue b = second instanceof StringValue string ? string : StringValue.of(new byte[0]);
    long cells = (a.length() + 1L) * (b.length() + 1L);
    if (cells > MAX_CELLS) {
      throw new CommandException(
          "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
    }
    // The table's bits, its last row, and copies of both strings.
    context.meter().scratch(cells / Byte.SIZE + (Integer.BYTES + 1L) * b.length() + a.length());
    context.meter().work(cells / CELLS_PER_STEP);
    Table table = new Table(a.bytes(), b.bytes());
    if (query.length) {
      return Reply.integer(table.length());
    }
    return query.matches ? matches(table, query) : Reply.bulk(table.subsequence());
  }

  private static boolean isOtherThanString(@org.jspecify.annotations.Nullable Value value) {
    return value != null && !(value instanceof StringValue);
  }

  private static Query options(Arguments arguments) {
    boolean length = false;
    boolean matches = false;
    boolean matchLengths = false;
    long minMatchLength = 0;
    for (int i = 3; i < arguments.count(); i++) {
      if (arguments.is(i, "IDX")) {
        matches = true;
      } else if (arguments.is(i, "LEN")) {
        length = true;
      } else if (arguments.is(i, "WITHMATCHLEN")) {
        matchLengths = true;
      } else if (arguments.is(i, "MINMATCHLEN") && i + 1 < arguments.count()) {
        minMatchLength = Math.max(0, arguments.integer(++i));
      } else {
        throw arguments.syntaxError();
      }
    }
    if (length && matches) {
      throw new CommandException(
          "ERR If you want both the length and indexes, please just use IDX.");
    }
    return new Query(length, matches, minMatchLength, matchLengths);
  }

  private static Reply matches(Table table, Query query) {
    List<Reply> matches = new ArrayList<>();
    for (Match match : table.matches()) {
      if (match.length >= query.minMatchLength) {
        Reply inA = range(match.fromA, match.length);
        Reply inB = range(match.fromB, match.length);
        matches.add(
            query.matchLengths
                ? Reply.array(inA, inB, Reply.integer(match.length))
                : Reply.array(inA, inB));
      }
    }
    return new Reply.Map(
        List.of(
            Reply.bulk("matches"),
            Reply.array(matches),
            Reply.bulk("len"),
            Reply.integer(table.length())));
  }

  private static Reply range(int from, int length) {
    return Reply.array(Reply.integer(from), Reply.integer(from + length - 1L));
  }

  /** A run of bytes common to both strings, with its offset in each. */
  private record Match(int fromA, int fromB, int length) {}

  /** The table, reduced to its last row and one bit per cell. */
  private static final class Table {
    private final byte[] a;
    private final byte[] b;
    private final int length;

    /** One bit per cell in row-major order, set if the cell above exceeds the one to the left. */
    private final long[] upIsLonger;

    Table(byte[] a, byte[] b) {
      this.a = a;
      this.b = b;
      upIsLonger = new long[(int) (((long) a.length * b.length + 63) / 64)];
      int[] row = new int[b.length + 1]; // row[j]: the length for a's bytes so far and b's first j
      long cell = 0;
      for (byte ofA : a) {
        int diagonal = 0;
        for (int j = 1; j <= b.length; j++, cell++) {
          int above = row[j];
          if (ofA == b[j - 1]) {
            row[j] = diagonal + 1;
          } else if (above > row[j - 1]) {
            upIsLonger[(int) (cell >>> 6)] |= 1L << cell;
          } else {
            row[j] = row[j - 1];
          }
          diagonal = above;
        }
      }
      length = row[b.length];
    }

    int length() {
      return length;
    }

    byte[] subsequence() {
      byte[] shared = new byte[length];
      int left = length;
      for (Match match : matches()) {
        left -= match.length;
        System.arraycopy(a, match.fromA, shared, left, match.length);
      }
      return shared;
    }

    /** The runs of the subsequence, the last one first. */
    List<Match> matches() {
      List<Match> matches = new ArrayList<>();
      int run = 0;
      int i = a.length;
      int j = b.length;
      while (i > 0 && j > 0) {
        if (a[i - 1] == b[j - 1]) {
          run++;
          i--;
          j--;
          continue;
        }
        if (run > 0) {
          matches.add(new Match(i, j, run));
          run = 0;
        }
        if (isUpLonger(i, j)) {
          i--;
        } else {
          j--;
        }
      }
      if (run > 0) {
        matches.add(new Match(i, j, run));
      }
      return matches;
    }

    private boolean isUpLonger(int i, int j) {
      long cell = (i - 1L) * b.length + (j - 1);
      return (upIsLonger[(int) (cell >>> 6)] >>> cell & 1) != 0;
    }
  }
}
