package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HeapTally;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.scripting.compiler.CallSites;
import io.flotilla.statemachine.scripting.functions.Shebang;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;

/**
 * Predicts from a script's source whether it makes calls that need {@link RecordedReplies}. Only
 * the leader predicts, so a wrong prediction costs time or fails a call, but replicas still agree.
 */
public final class CallForecast {
  /** Every such call has one of these words as its command or subcommand. */
  private static final List<String> WORDS =
      List.of(
          "INFO",
          "COMMAND",
          "COMMANDLOG",
          "CLUSTER",
          "MEMORY",
          "SLOWLOG",
          "LOLWUT",
          "LASTSAVE",
          "WAITAOF",
          "READONLY",
          "READWRITE",
          "ASKING",
          "HELP",
          "IDLETIME",
          "FREQ");

  /** The commands that count subscribers. */
  public static final List<String> PUB_SUB = List.of("PUBLISH", "SPUBLISH", "PUBSUB");

  private static final int MIN_WORD_BYTES = 4;
  private static final int MAX_WORD_BYTES = 10;

  /** The commands with such a word that every replica answers itself. */
  private static final List<String> DETERMINISTIC =
      List.of("cluster|keyslot", "command|getkeys", "command|getkeysandflags");

  private static final int MAX_CACHED_SOURCES = 256;

  /** A source with more or longer literal calls gets a dry run, which records only those made. */
  private static final int MAX_LITERAL_CALLS = 16;

  private static final int MAX_LITERAL_CALL_BYTES = 256;

  /** A source's digest, its map entry and its {@link Calls}. */
  private static final int SOURCE_BYTES = 256;

  final CommandTable table;
  private final SequencedMap<String, Calls> bySha1 = new LinkedHashMap<>();
  private long bytes;

  CallForecast(CommandTable table) {
    this.table = table;
  }

  /** Whether a string in this source may name such a call. Much faster than compiling it. */
  public static boolean mentionsCommand(byte[] source) {
    for (int i = 0; i < source.length; i++) {
      if (source[i] == '\'' || source[i] == '"' || source[i] == '[') {
        int end = i + 1;
        while (end < source.length
            && Ascii.upper(source[end]) >= 'A'
            && Ascii.upper(source[end]) <= 'Z') {
          end++;
        }
        if (end < source.length
            && source[end] == (source[i] == '[' ? ']' : source[i])
            && isWord(Arrays.copyOfRange(source, i + 1, end))) {
          return true;
        }
      }
    }
    return false;
  }

  /** Whether a key or argument of EVAL or a similar command may name such a call. */
  public static boolean passesCommand(byte[][] argv) {
    for (int i = 3; i < argv.length; i++) {
      if (isWord(argv[i])) {
        return true;
      }
    }
    return false;
  }

  /** Whether it is FUNCTION LOAD of such a source, which its transaction may call. */
  public static boolean loadsCommand(byte[][] argv) {
    return Ascii.equalsIgnoreCase(argv[0], "FUNCTION") && mentionsCommand(argv[argv.length - 1]);
  }

  private static boolean isWord(byte[] text) {
    if (text.length >= MIN_WORD_BYTES && text.length <= MAX_WORD_BYTES) {
      for (String word : WORDS) {
        if (Ascii.equalsIgnoreCase(text, word)) {
          return true;
        }
      }
    }
    return false;
  }

  /** Whether it is OBJECT IDLETIME or OBJECT FREQ. */
  public static boolean inspectsAccess(Command command) {
    return command.has(CommandTrait.DIFFERS_WHEN_LOGGED)
        && command.fullName().startsWith("object|");
  }

  /** Whether a script gets the command's reply from a node. Entries depend on this result. */
  static boolean needsNode(Command command) {
    if (!(command.body() instanceof Command.Body.Node) || command.has(CommandFlag.NOSCRIPT)) {
      return false;
    }
    String name = command.fullName();
    int bar = name.indexOf('|');
    return (name.endsWith("|help") || isWord(Ascii.bytes(bar < 0 ? name : name.substring(0, bar))))
        && !DETERMINISTIC.contains(name);
  }

  /** Returns the calls of a script or library. */
  Calls callsOf(Script script) {
    Calls calls = bySha1.get(script.sha1());
    if (calls == null) {
      calls = new Calls();
      if (!script.isTooLong()) {
        CallSites.visit(Shebang.strip(script.text()), calls);
      }
      bytes += calls.bytes();
    }
    bySha1.putLast(script.sha1(), calls);
    if (bySha1.size() > MAX_CACHED_SOURCES) {
      bytes -= bySha1.pollFirstEntry().getValue().bytes();
    }
    return calls;
  }

  /** The approximate memory of the cached predictions. */
  long bytes() {
    return bytes;
  }

  /** The calls of one source that may need recorded replies. */
  final class Calls implements CallSites.Visitor {
    /** The calls of node commands whose arguments are all literals. */
    final List<byte[][]> literal = new ArrayList<>();

    /** Whether it inspects a key's accesses, or computes the arguments of a node command. */
    boolean needsDryRun;

    /** Whether it computes the name of a command. */
    boolean computesCommand;

    /** Whether it has a string that may become the name of such a call. */
    boolean hasWord;

    /** Whether such strings are OBJECT, and IDLETIME or FREQ. */
    boolean namesObject;

    boolean namesAccess;

    /** Whether it may use the result of PUBLISH, SPUBLISH or PUBSUB. */
    boolean usesCount;

    /** Whether the channel of such a call may be other than a key or an argument. */
    boolean computesChannel;

    private long bytes() {
      long total = SOURCE_BYTES;
      for (byte[][] argv : literal) {
        total += HeapTally.arrayBytes((long) HeapTally.REFERENCE_BYTES * argv.length);
        total += Arrays.stream(argv).mapToLong(each -> HeapTally.arrayBytes(each.length)).sum();
      }
      return total;
    }

    @Override
    public void resultUsed(List<byte[]> literals, boolean parameterFollows) {
      if (literals.isEmpty()
          || PUB_SUB.stream().anyMatch(name -> Ascii.equalsIgnoreCase(literals.getFirst(), name))) {
        usesCount = true;
        computesChannel |= literals.size() != 1 || !parameterFollows;
      }
    }

    @Override
    public void call(List<byte[]> literals, boolean complete) {
      byte[][] argv = literals.toArray(byte[][]::new);
      computesCommand |= argv.length == 0;
      Command command = argv.length == 0 ? null : table.find(argv);
      if (command == null) {
        return;
      }
      if (needsNode(command)
          && complete
          && literal.size() < MAX_LITERAL_CALLS
          && literals.stream().mapToLong(each -> each.length + Long.BYTES).sum()
              <= MAX_LITERAL_CALL_BYTES) {
        literal.add(argv);
      } else if (needsNode(command) || inspectsAccess(command)) {
        needsDryRun = true;
      } else if (command.hasSubcommands() && !complete) {
        computesCommand = true;
        hasWord = true;
        namesObject |= command.fullName().equals("object");
      }
    }

    @Override
    public void string(byte[] text) {
      hasWord |= isWord(text);
      namesObject |= Ascii.equalsIgnoreCase(text, "OBJECT");
      namesAccess |=
          Ascii.equalsIgnoreCase(text, "IDLETIME") || Ascii.equalsIgnoreCase(text, "FREQ");
    }
  }
}
