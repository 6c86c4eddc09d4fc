package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The parts of its values on which a command's reply and result depend. */
enum ReadPattern {
  /** All of every key. */
  EVERYTHING,
  /** All of its sources. Here and below, only the type of the destination matters. */
  SOURCES,
  /** The smallest source, its members in the others, and the order of their sizes. */
  INTERSECTION,
  /** The first source, and its members in the others. */
  DIFFERENCE,
  /** The members that ZRANGE returns. */
  RANGE,
  /** The members that the search returns, and its center. */
  AREA,
  /** No content: it gives the first key's value to the second, or does nothing. */
  TRANSFER;

  static ReadPattern of(Command command) {
    return switch (command.fullName()) {
      case "sunionstore", "zunionstore", "bitop", "sort" -> SOURCES;
      case "sinter", "sintercard", "sinterstore", "zinter", "zintercard", "zinterstore" ->
          INTERSECTION;
      case "sdiff", "sdiffstore", "zdiff", "zdiffstore" -> DIFFERENCE;
      case "zrangestore" -> RANGE;
      case "geosearchstore", "georadius", "georadiusbymember" -> AREA;
      case "rename", "renamenx", "copy", "move" -> TRANSFER;
      default -> EVERYTHING;
    };
  }

  /** The read that lists the members that a {@link #RANGE} or {@link #AREA} command stores. */
  static byte[][] withoutDestination(Command command, byte[][] argv) {
    String name = command.fullName();
    boolean isOption = !name.endsWith("store");
    int firstOption = name.equals("georadius") ? 6 : name.equals("geosearchstore") ? 3 : 5;
    List<byte[]> read = new ArrayList<>();
    read.add(Ascii.bytes(isOption ? name + "_ro" : name.replace("store", "")));
    read.addAll(Arrays.asList(argv).subList(isOption ? 1 : 2, firstOption));
    for (int i = firstOption; i < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i], "STORE")
          || Ascii.equalsIgnoreCase(argv[i], "STOREDIST")) {
        i += isOption ? 1 : 0;
        continue;
      }
      read.add(argv[i]);
      if (Ascii.equalsIgnoreCase(argv[i], "FROMMEMBER") && i + 1 < argv.length) {
        read.add(argv[++i]);
      }
    }
    return read.toArray(byte[][]::new);
  }
}
