package io.flotilla.node.forwarding;

import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The scripts that shards have returned because they use undeclared keys elsewhere. Their next
 * calls go straight to the coordinator, until they keep to one shard again. It affects only speed.
 *
 * <p>Thread-safe.
 */
final class CrossShardScripts {
  /** A script is forgotten after at most this many consecutive calls on one shard. */
  static final int MAX_SCORE = 8;

  private static final int MAX_SCRIPTS = 1024;

  /** By a hash of the database and the source, digest or function name. */
  private final Map<Integer, Integer> scores = new ConcurrentHashMap<>();

  boolean contains(Call call) {
    int id = scores.isEmpty() ? 0 : idOf(call);
    return id != 0 && scores.containsKey(id);
  }

  /** Whether the coordinator has recently seen the script use several shards. */
  boolean hasSpannedShards(Call call) {
    return scores.getOrDefault(idOf(call), 0) > 1;
  }

  /** Called when a shard has returned the call. */
  void add(Call call) {
    if (scores.size() >= MAX_SCRIPTS) {
      scores.clear();
    }
    scores.putIfAbsent(idOf(call), 1);
  }

  /** Called when the coordinator has run the call. */
  void completed(Call call, boolean usedSeveralShards) {
    if (!scores.isEmpty()) {
      scores.computeIfPresent(idOf(call), (id, score) -> next(score, usedSeveralShards));
    }
  }

  private static @Nullable Integer next(int score, boolean usedSeveralShards) {
    int changed = Math.min(score + (usedSeveralShards ? 1 : -1), MAX_SCORE);
    return changed == 0 ? null : changed;
  }

  /** Returns 0 for a call without scripts. */
  private static int idOf(Call call) {
    int id = 0;
    for (byte[][] argv : ReplyRecorder.commandsOf(call.item())) {
      if (isScript(argv)) {
        id = 31 * (31 * id + Arrays.hashCode(argv[1])) + call.scope().database();
      }
    }
    return id;
  }

  static boolean isScript(byte[][] argv) {
    return argv.length > 2 && (startsWith(argv[0], "EVAL") || startsWith(argv[0], "FCALL"));
  }

  private static boolean startsWith(byte[] name, String prefix) {
    for (int i = 0; i < prefix.length(); i++) {
      if (i == name.length || Ascii.upper(name[i]) != prefix.charAt(i)) {
        return false;
      }
    }
    return true;
  }
}
