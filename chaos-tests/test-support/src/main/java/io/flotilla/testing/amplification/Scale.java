package io.flotilla.testing.amplification;

/**
 * The sizes of generated cases.
 *
 * @param hugeBytes the size of a huge element; a collection has four of them
 * @param tinyCount the number of elements in a collection of tiny ones
 * @param arguments how often a command repeats its variadic arguments
 * @param repetitions how often a pipeline, transaction or script repeats a command
 * @param blockedClients how many clients wait while a command runs
 */
public record Scale(
    int hugeBytes, int tinyCount, int arguments, int repetitions, int blockedClients) {

  /** A huge element. All of them share a long prefix, which makes them costly to compare. */
  String huge(int number) {
    return "a".repeat(hugeBytes - 1) + number;
  }
}
