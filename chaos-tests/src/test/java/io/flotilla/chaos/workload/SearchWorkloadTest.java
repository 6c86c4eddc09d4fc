package io.flotilla.chaos.workload;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.chaos.witness.Transcript;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the search workload against a fake index with one bug at a time. */
final class SearchWorkloadTest {
  enum Bug {
    NONE,
    IGNORES_UPDATES,
    IGNORES_DELETIONS,
    OMITS_DOCUMENT,
    REPEATS_DOCUMENT,
    MISCOUNTS,
    REPEATS_REGISTER,
    SHOWS_HALF_A_RENAME,
    SKIPS_A_PAGE
  }

  @Test
  void correctIndexPasses() {
    assertThat(violations(Bug.NONE)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "IGNORES_UPDATES, not linearizable",
    "IGNORES_DELETIONS, not linearizable",
    "OMITS_DOCUMENT, missing: [run:search:constant:99]",
    "REPEATS_DOCUMENT, repeated or unknown: [run:search:constant:99]",
    "MISCOUNTS, counted 501 of 500",
    "REPEATS_REGISTER, returned Array",
    "SHOWS_HALF_A_RENAME, did not list each renamed document once",
    "SKIPS_A_PAGE, SCAN missed"
  })
  void bugIsReported(Bug bug, String violation) {
    assertThat(violations(bug)).first().asString().contains(violation);
  }

  private static List<String> violations(Bug bug) {
    List<String> violations = new ArrayList<>();
    var listener =
        new ClientWorker.CompletionListener() {
          @Override
          public void completed(Completion<?> completion, long latencyNanos) {}

          @Override
          public void unexpected(String description) {
            violations.add(description);
          }
        };
    FakeIndex index = new FakeIndex(bug, new TreeMap<>());
    SearchWorkload workload =
        new SearchWorkload(
            "run",
            new AtomicInteger(),
            (worker, key, command) -> new Completion.Ok<>(index.call(command)));
    workload.spanShards();
    Random random = new Random(1);
    try (RawClient unused = new RawClient(List.of(), Duration.ZERO, random, new Transcript())) {
      workload.setUp(new ClientWorker(0, unused, random, listener));
      for (int number = 0; number < 3; number++) {
        ClientWorker worker = new ClientWorker(number, unused, random, listener);
        for (int step = 0; step < 300; step++) {
          workload.step(worker);
        }
      }
    }
    violations.addAll(workload.check());
    return violations;
  }

  private record Document(String query, String value) {}

  private record FakeIndex(Bug bug, Map<String, Document> documents) {
    RespValue call(String[] command) {
      String key = command[1];
      return switch (command[0]) {
        case "FT.CREATE" -> new RespValue.Simple("OK");
        case "HSET" -> {
          documents.merge(
              key,
              new Document("@name:{" + command[3] + "}", command[5]),
              (old, next) -> bug == Bug.IGNORES_UPDATES ? old : next);
          yield new RespValue.Number(0);
        }
        case "DEL" ->
            new RespValue.Number(
                bug != Bug.IGNORES_DELETIONS && documents.remove(key) != null ? 1 : 0);
        case "RENAME" -> {
          Document moved =
              bug == Bug.SHOWS_HALF_A_RENAME ? documents.get(key) : documents.remove(key);
          if (moved == null) {
            yield new RespValue.Failure("ERR no such key");
          }
          documents.put(command[2], moved);
          yield new RespValue.Simple("OK");
        }
        case "KEYS" -> matching(key, 0);
        case "SCAN" ->
            new RespValue.Array(
                List.of(
                    new RespValue.Bulk("0"),
                    matching(command[3], bug == Bug.SKIPS_A_PAGE ? 10 : 0)));
        default -> {
          List<String> keys =
              documents.entrySet().stream()
                  .filter(each -> each.getValue().query().equals(command[2]))
                  .map(Map.Entry::getKey)
                  .toList();
          yield new RespValue.Array(command[3].equals("NOCONTENT") ? listing(keys) : values(keys));
        }
      };
    }

    private RespValue matching(String pattern, int skipped) {
      return new RespValue.Array(
          documents.keySet().stream()
              .filter(key -> key.startsWith(pattern.replace("*", "")))
              .skip(skipped)
              .<RespValue>map(RespValue.Bulk::new)
              .toList());
    }

    private List<RespValue> listing(List<String> keys) {
      List<RespValue> reply = new ArrayList<>();
      reply.add(new RespValue.Number(keys.size() + (bug == Bug.MISCOUNTS ? 1L : 0L)));
      keys.forEach(key -> reply.add(new RespValue.Bulk(key)));
      if (bug == Bug.OMITS_DOCUMENT) {
        reply.removeLast();
      } else if (bug == Bug.REPEATS_DOCUMENT) {
        reply.add(reply.getLast());
      }
      return reply;
    }

    private List<RespValue> values(List<String> keys) {
      List<RespValue> reply = new ArrayList<>();
      for (String key : keys) {
        String value = requireNonNull(documents.get(key)).value();
        reply.add(new RespValue.Bulk(key));
        reply.add(
            new RespValue.Array(List.of(new RespValue.Bulk("value"), new RespValue.Bulk(value))));
      }
      if (bug == Bug.REPEATS_REGISTER) {
        reply.addAll(List.copyOf(reply));
      }
      reply.addFirst(new RespValue.Number(reply.size() / 2));
      return reply;
    }
  }
}
