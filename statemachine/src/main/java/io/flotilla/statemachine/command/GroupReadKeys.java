package io.flotilla.statemachine.command;

/**
 * Finds the keys of XREADGROUP. Its key spec alone takes a group or consumer named STREAMS for the
 * keyword if an option precedes it.
 *
 * @param spec finds the keys if the options are malformed
 */
public record GroupReadKeys(KeySpec spec) implements Command.KeyFinder {
  @Override
  public boolean find(byte[][] argv, KeySpec.IndexList indexes) {
    int[] keys = TrackedKeys.ofStreams(new Arguments(argv), true);
    for (int key : keys) {
      indexes.add(key);
    }
    return keys.length > 0 || spec.find(argv, indexes);
  }

  @Override
  public int level() {
    return FeatureLevel.GROUP_READ_KEYS;
  }
}
