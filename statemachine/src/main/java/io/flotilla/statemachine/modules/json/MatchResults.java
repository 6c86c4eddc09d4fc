package io.flotilla.statemachine.modules.json;

import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.modules.json.path.JsonPath;
import io.flotilla.statemachine.modules.json.path.Match;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The results of a write for each match of its path, and the reply that they make. */
final class MatchResults {
  private final JsonPath path;

  /** Null for a match of the wrong type. */
  private final @Nullable Reply[] results;

  MatchResults(JsonPath path, List<Match> matches, Meter meter) {
    meter.reply(1L + matches.size(), 0);
    this.path = path;
    this.results = new Reply[matches.size()];
  }

  void set(int index, Reply result) {
    results[index] = result;
  }

  /** All results, with nil for the wrong type. */
  Reply all() {
    List<Reply> replies = new ArrayList<>(results.length);
    for (Reply result : results) {
      replies.add(result == null ? Reply.NIL : result);
    }
    return Reply.array(replies);
  }

  /** All results for a JSONPath. For a legacy path, the last one, or else this error. */
  Reply reply(Reply.Error legacyNone) {
    if (!path.isLegacy()) {
      return all();
    }
    for (Reply result : Arrays.asList(results).reversed()) {
      if (result != null) {
        return result;
      }
    }
    return legacyNone;
  }
}
