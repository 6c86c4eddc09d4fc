package io.flotilla.node.search;

import io.flotilla.search.common.Parts;
import io.flotilla.search.common.SearchErrors;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/** FT.GET and FT.MGET, as a search for their keys. */
final class DocumentLookup {
  /** A search reserves the memory of each document only once. */
  private static final int MAX_REPEATED_BYTES = 1 << 20;

  private DocumentLookup() {}

  /**
   * Returns the fields of each key, or nil if it is not a document of the index.
   *
   * @param search runs FT.SEARCH, and returns its RESP2 reply
   */
  static List<Reply> run(byte[][] argv, Function<byte[][], Reply> search) {
    List<byte[]> keys = Arrays.asList(argv).subList(2, argv.length);
    Stream<byte[]> head =
        Stream.of(
                "FT.SEARCH",
                Ascii.text(argv[1]),
                "*",
                "LIMIT",
                0,
                keys.size(),
                "INKEYS",
                keys.size())
            .map(argument -> Ascii.bytes(argument.toString()));
    List<? extends Reply> rows =
        Parts.list(search.apply(Stream.concat(head, keys.stream()).toArray(byte[][]::new)));
    Map<String, Reply> documents = new HashMap<>();
    long repeatedBytes = 0;
    for (int i = 1; i < rows.size(); i += 2) {
      Reply fields = new Reply.Array(((Reply.Map) rows.get(i + 1)).keysAndValues());
      documents.put(Ascii.text(((Reply.Bulk) rows.get(i)).bytes()), fields);
      repeatedBytes -= ReplySize.of(fields);
    }
    List<Reply> replies = new ArrayList<>();
    for (byte[] key : keys) {
      Reply fields = documents.get(Ascii.text(key));
      replies.add(fields == null ? Reply.NIL : fields);
      repeatedBytes += fields == null ? 0 : ReplySize.of(fields);
      if (repeatedBytes > MAX_REPEATED_BYTES) {
        throw SearchErrors.limitExceeded(MAX_REPEATED_BYTES, "bytes of repeated documents");
      }
    }
    return replies;
  }
}
