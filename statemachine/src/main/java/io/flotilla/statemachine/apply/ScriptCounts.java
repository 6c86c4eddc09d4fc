package io.flotilla.statemachine.apply;

/**
 * What a shard keeps of Lua.
 *
 * @param scriptBytes of the scripts' texts
 * @param libraryBytes of the libraries' texts
 */
public record ScriptCounts(
    int scripts, long scriptBytes, int libraries, int functions, long libraryBytes) {
  public static final ScriptCounts NONE = new ScriptCounts(0, 0, 0, 0, 0);

  static ScriptCounts of(ShardState state) {
    var set = state.libraries.set();
    return new ScriptCounts(
        state.scripts.count(),
        state.scripts.bytes(),
        set.all().size(),
        set.functionCount(),
        set.all().stream().mapToLong(each -> each.text().size()).sum());
  }
}
