package io.flotilla.statemachine.scripting.functions;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Parses the first line of a library, {@code #!lua name=queues}, or of a script, {@code #!lua
 * flags=no-writes}. Throws a {@link CommandException} with Redis's message if the line is invalid.
 */
public final class Shebang {
  /**
   * Far more than all options need. Limited because the line is parsed on threads that serve many
   * clients.
   */
  private static final int MAX_BYTES = 4096;

  private static final String NAME = "name=";
  private static final String FLAGS = "flags=";

  private Shebang() {}

  /**
   * Returns the flags of a script, or null if it has no shebang, which differs from having no
   * flags.
   */
  public static @Nullable Set<ScriptFlag> flags(byte[] script) {
    if (!hasShebang(script)) {
      return null;
    }
    List<String> tokens = tokens(script, "ERR Invalid script shebang");
    if (!tokens.getFirst().equals("#!lua")) {
      throw new CommandException("ERR Unexpected engine in script shebang: " + tokens.getFirst());
    }
    Set<ScriptFlag> flags = EnumSet.noneOf(ScriptFlag.class);
    for (String token : tokens.subList(1, tokens.size())) {
      if (!token.startsWith(FLAGS)) {
        throw new CommandException("ERR Unknown lua shebang option: " + token);
      }
      for (String flagName : token.substring(FLAGS.length()).split(",", -1)) {
        ScriptFlag flag = ScriptFlag.of(flagName);
        if (flag != null) {
          flags.add(flag);
        } else if (!token.equals(FLAGS)) {
          throw new CommandException("ERR Unexpected flag in script shebang: " + flagName);
        }
      }
    }
    return flags;
  }

  /** Returns the name that a library declares. */
  static String libraryName(byte[] library) {
    if (!hasShebang(library)) {
      throw new CommandException("ERR Missing library metadata");
    }
    List<String> tokens = tokens(library, "ERR Invalid library metadata");
    String name = null;
    for (String token : tokens.subList(1, tokens.size())) {
      if (!token.toLowerCase(Locale.ROOT).startsWith(NAME)) {
        throw new CommandException("ERR Invalid metadata value given: " + token);
      }
      if (name != null) {
        throw new CommandException(
            "ERR Invalid metadata value, name argument was given multiple times");
      }
      name = token.substring(NAME.length());
    }
    if (name == null) {
      throw new CommandException("ERR Library name was not given");
    }
    if (!FunctionRegistrations.isValidName(name)) {
      throw new CommandException("ERR " + FunctionRegistrations.BAD_NAME);
    }
    String engine = tokens.getFirst().substring(2);
    if (!engine.equalsIgnoreCase("lua")) {
      throw new CommandException("ERR Engine '" + engine + "' not found");
    }
    return name;
  }

  /** Replaces the shebang, if any, with an empty line, which preserves line numbers. */
  public static byte[] strip(byte[] text) {
    return hasShebang(text) ? Arrays.copyOfRange(text, lineEnd(text), text.length) : text;
  }

  private static boolean hasShebang(byte[] text) {
    return text.length >= 2 && text[0] == '#' && text[1] == '!';
  }

  private static int lineEnd(byte[] text) {
    int lineEnd = 0;
    while (lineEnd < text.length && lineEnd < MAX_BYTES && text[lineEnd] != '\n') {
      lineEnd++;
    }
    return lineEnd;
  }

  /** Splits the line into at least one token and removes quotes around values. */
  private static List<String> tokens(byte[] text, String unterminatedError) {
    int lineEnd = lineEnd(text);
    if (lineEnd == text.length || lineEnd == MAX_BYTES) {
      throw new CommandException(unterminatedError);
    }
    return Arrays.stream(Ascii.text(Arrays.copyOf(text, lineEnd)).trim().split("\\s+", -1))
        .map(token -> token.replaceFirst("^(\\w+=)([\"'])(.*)\\2$", "$1$3"))
        .toList();
  }
}
