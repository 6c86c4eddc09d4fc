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
 * The first line of a library, {@code #!lua name=queues}, or of a script, {@code #!lua
 * flags=no-writes}. What is wrong with one is thrown as a {@link CommandException} in Redis's
 * words.
 */
public final class Shebang {
  /** Many times what all options take: the line is read on threads that serve many clients. */
  private static final int MOST_BYTES = 4096;

  private static final String NAME = "name=";
  private static final String FLAGS = "flags=";

  private Shebang() {}

  /** The flags of a script; null if it has no such line, which is not the same as no flags. */
  public static @Nullable Set<ScriptFlag> flags(byte[] script) {
    if (!begins(script)) {
      return null;
    }
    List<String> words = words(script, "ERR Invalid script shebang");
    if (!words.getFirst().equals("#!lua")) {
      throw new CommandException("ERR Unexpected engine in script shebang: " + words.getFirst());
    }
    Set<ScriptFlag> flags = EnumSet.noneOf(ScriptFlag.class);
    for (String word : words.subList(1, words.size())) {
      if (!word.startsWith(FLAGS)) {
        throw new CommandException("ERR Unknown lua shebang option: " + word);
      }
      for (String spelled : word.substring(FLAGS.length()).split(",", -1)) {
        ScriptFlag flag = ScriptFlag.of(spelled);
        if (flag != null) {
          flags.add(flag);
        } else if (!word.equals(FLAGS)) {
          throw new CommandException("ERR Unexpected flag in script shebang: " + spelled);
        }
      }
    }
    return flags;
  }

  /** The name that a library gives itself. */
  static String libraryName(byte[] library) {
    if (!begins(library)) {
      throw new CommandException("ERR Missing library metadata");
    }
    List<String> words = words(library, "ERR Invalid library metadata");
    String name = null;
    for (String word : words.subList(1, words.size())) {
      if (!word.toLowerCase(Locale.ROOT).startsWith(NAME)) {
        throw new CommandException("ERR Invalid metadata value given: " + word);
      }
      if (name != null) {
        throw new CommandException(
            "ERR Invalid metadata value, name argument was given multiple times");
      }
      name = word.substring(NAME.length());
    }
    if (name == null) {
      throw new CommandException("ERR Library name was not given");
    }
    if (!Registrations.isName(name)) {
      throw new CommandException("ERR " + Registrations.BAD_NAME);
    }
    String engine = words.getFirst().substring(2);
    if (!engine.equalsIgnoreCase("lua")) {
      throw new CommandException("ERR Engine '" + engine + "' not found");
    }
    return name;
  }

  /** The text with an empty line in the place of such a one, so that lines keep their numbers. */
  public static byte[] strip(byte[] text) {
    return begins(text) ? Arrays.copyOfRange(text, end(text), text.length) : text;
  }

  private static boolean begins(byte[] text) {
    return text.length >= 2 && text[0] == '#' && text[1] == '!';
  }

  private static int end(byte[] text) {
    int end = 0;
    while (end < text.length && end < MOST_BYTES && text[end] != '\n') {
      end++;
    }
    return end;
  }

  /** The line's words, at least one, without the quotes that a value may stand in. */
  private static List<String> words(byte[] text, String ifEndless) {
    int end = end(text);
    if (end == text.length || end == MOST_BYTES) {
      throw new CommandException(ifEndless);
    }
    return Arrays.stream(Ascii.text(Arrays.copyOf(text, end)).trim().split("\\s+", -1))
        .map(word -> word.replaceFirst("^(\\w+=)([\"'])(.*)\\2$", "$1$3"))
        .toList();
  }
}
