package io.flotilla.search.request;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.common.DocumentAddress;
import io.flotilla.search.common.Parts;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The shards' answers to the last {@link Round} of a request. */
public final class Answers {
  private Answers() {}

  /** The results for {@link RowRequest#merge}. */
  public static List<Reply> results(List<Reply> answers) {
    return answers.stream().map(answer -> Parts.at(answer, Round.RESULT)).toList();
  }

  /** The content that the shards have already sent. */
  public static Map<DocumentAddress, Reply> inlined(List<Reply> answers) {
    Map<DocumentAddress, Reply> contents = new HashMap<>();
    for (int part = 0; part < answers.size(); part++) {
      List<? extends Reply> pairs = Parts.list(Parts.at(answers.get(part), Round.INLINED));
      for (int i = 0; i < pairs.size(); i += 2) {
        int number = (int) ((Reply.Int) pairs.get(i)).value();
        contents.put(new DocumentAddress(part, number), pairs.get(i + 1));
      }
    }
    return contents;
  }

  /**
   * Returns the content of these documents in their order.
   *
   * @param fetch maps the ascending numbers that each part must {@linkplain RowRequest#fetch fetch}
   *     to its reply
   */
  public static List<Reply> contents(
      List<DocumentAddress> documents,
      Map<DocumentAddress, Reply> inlined,
      Function<Map<Integer, int[]>, Map<Integer, Reply>> fetch) {
    Map<Integer, int[]> wanted = new TreeMap<>();
    documents.stream()
        .filter(document -> !inlined.containsKey(document))
        .collect(Collectors.groupingBy(DocumentAddress::part))
        .forEach((part, ofPart) ->
            wanted.put(part, ofPart.stream().mapToInt(DocumentAddress::number).sorted().toArray()));
    Map<Integer, Reply> fetched = fetch.apply(wanted);
    List<Reply> contents = new ArrayList<>();
    for (DocumentAddress document : documents) {
      Reply content = inlined.get(document);
      if (content == null) {
        int at =
            Arrays.binarySearch(requireNonNull(wanted.get(document.part())), document.number());
        content = Parts.at(requireNonNull(fetched.get(document.part())), at);
      }
      contents.add(content);
    }
    return contents;
  }
}
