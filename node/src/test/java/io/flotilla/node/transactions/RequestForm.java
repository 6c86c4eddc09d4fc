package io.flotilla.node.transactions;

import java.util.List;
import java.util.stream.Stream;

/**
 * The ways in which applications send a command. All but the first also write a counter on another
 * shard.
 */
enum RequestForm {
  /** A blocking command blocks. */
  ALONE,
  MULTI,
  /** After a WATCH of a key that only this client uses. */
  WATCH_OWN_KEY,
  WATCH_SHARED_KEY,
  DECLARED_SCRIPT,
  UNDECLARED_SCRIPT,
  PIPELINE;

  /**
   * The steps of one use, each of which waits for the previous one's replies. A step has the
   * requests that are sent together.
   */
  List<List<Program>> steps(String line, String counter, String ownKey) {
    List<String> lines = List.of(line, "INCR " + counter);
    return switch (this) {
      case ALONE -> List.of(List.of(Program.command(line)));
      case MULTI -> List.of(List.of(Program.multi(lines.toArray(String[]::new))));
      case WATCH_OWN_KEY -> watching(ownKey, lines);
      case WATCH_SHARED_KEY -> watching(counter, lines);
      case DECLARED_SCRIPT ->
          List.of(List.of(script(Program.multi(lines.toArray(String[]::new)).keys(), lines)));
      case UNDECLARED_SCRIPT -> List.of(List.of(script(List.of(counter), lines)));
      case PIPELINE ->
          List.of(
              Stream.of(lines, lines, lines).flatMap(List::stream).map(Program::command).toList());
    };
  }

  private static List<List<Program>> watching(String key, List<String> lines) {
    return List.of(
        List.of(Program.command("WATCH", key)),
        List.of(new Program(Program.Form.MULTI, 0, List.of(key), lines)));
  }

  private static Program script(List<String> declared, List<String> lines) {
    return new Program(Program.Form.PCALL, 0, declared, lines);
  }
}
