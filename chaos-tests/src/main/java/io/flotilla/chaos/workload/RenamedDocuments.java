package io.flotilla.chaos.workload;

import io.flotilla.chaos.resp.RespValue;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;

/**
 * Documents that are renamed across shards. A listing that shows part of a RENAME has one of them
 * twice or not at all.
 */
final class RenamedDocuments {
  /** The value of their tag field. */
  static final String TAG = "renamed";

  private static final int DOCUMENTS = 4;
  private static final int NAMES = 3;

  private final String prefix;

  RenamedDocuments(String prefix) {
    this.prefix = prefix;
  }

  private String key(int document, int name) {
    return prefix + document + ":" + name;
  }

  /** The first name of each document. */
  List<String> initialKeys() {
    return IntStream.range(0, DOCUMENTS).mapToObj(document -> key(document, 0)).toList();
  }

  /** All names of all documents. */
  List<String> keys() {
    return IntStream.range(0, DOCUMENTS * NAMES).mapToObj(i -> key(i / NAMES, i % NAMES)).toList();
  }

  /** A pattern that matches those. */
  String pattern() {
    return prefix + "*";
  }

  /** A RENAME, which fails harmlessly if the document has another name by then. */
  String[] rename(Random random) {
    int document = random.nextInt(DOCUMENTS);
    int from = random.nextInt(NAMES);
    return new String[] {"RENAME", key(document, from), key(document, (from + 1) % NAMES)};
  }

  /** The violation if these are not the keys of one moment. */
  Optional<String> check(String command, List<RespValue> listed) {
    List<String> keys = listed.stream().map(RespValue::text).sorted().toList();
    boolean hasEachOnce =
        keys.size() == DOCUMENTS
            && IntStream.range(0, DOCUMENTS)
                .allMatch(i -> keys.get(i).startsWith(prefix + i + ":"));
    return hasEachOnce
        ? Optional.empty()
        : Optional.of("search: " + command + " did not list each renamed document once: " + keys);
  }
}
