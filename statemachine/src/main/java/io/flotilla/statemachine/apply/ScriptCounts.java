package io.flotilla.statemachine.apply;

/**
 * Statistics on a shard's scripts and function libraries.
 *
 * @param scriptBytes total source size of the scripts
 * @param libraryBytes total source size of the libraries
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
