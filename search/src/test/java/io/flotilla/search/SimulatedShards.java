package io.flotilla.search;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.index.LuceneIndex;
import io.flotilla.search.request.Answers;
import io.flotilla.search.request.IndexStatistics;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.search.request.Round;
import io.flotilla.search.request.RowRequest;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.request.SearchResult;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.log.ReplyCodec;
import io.flotilla.statemachine.modules.json.JsonValue;
import io.flotilla.statemachine.modules.json.document.JsonBudget;
import io.flotilla.statemachine.modules.json.document.JsonParser;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.statemachine.transcripts.Subject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One index on several shards, without a keyspace or a network. HSET and JSON.SET replace the whole
 * value, and HELLO selects the protocol.
 */
final class SimulatedShards implements Subject, AutoCloseable {
  /** Its clock stays at the start of the default timeout. */
  static final RequestLimits UNLIMITED = new RequestLimits(() -> 0, 5_000_000_000L, bytes -> {});

  private static final long CURSOR_ID = 7;

  private final Path directory;
  private final int count;
  private final IndexResources resources =
      new IndexResources(IndexingHeap.of(256 << 20), () -> false);
  private final List<LuceneIndex> shards = new ArrayList<>();
  private @Nullable IndexDefinition definition;
  private SearchResult.@Nullable Cursor cursor;
  private Function<SearchResult.Deferred, Reply> cursorCompletion = rows -> Reply.NIL;
  private final IndexStatistics statistics = new IndexStatistics();
  private final List<IndexView> views = new ArrayList<>();
  private final List<IndexView> cursorViews = new ArrayList<>();
  private boolean resp3;
  private long nowNanos;

  /** Whether searches read only segments, instead of an overlay. */
  boolean flushes;

  /** If not empty, each shard returns one part for these slots and one for the others. */
  SlotSet separateSlots = SlotSet.NONE;

  RequestLimits limits = UNLIMITED;

  /** Whether searches take one round, as at feature level 5. */
  boolean hasOneRound;

  /** The number of rounds so far, and the size of all that the shards have sent. */
  int rounds;

  long sentBytes;

  SimulatedShards(Path directory, int count) {
    this.directory = directory;
    this.count = count;
  }

  static HashValue hash(String... namesAndValues) {
    HashValue hash = HashValue.empty(new SipHash(1, 1));
    for (int i = 0; i < namesAndValues.length; i += 2) {
      hash.set(
          Ascii.bytes(namesAndValues[i]),
          Ascii.bytes(namesAndValues[i + 1]),
          EncodingLimits.DEFAULT);
    }
    return hash;
  }

  static String blob(float... vector) {
    ByteBuffer bytes =
        ByteBuffer.allocate(Float.BYTES * vector.length).order(ByteOrder.LITTLE_ENDIAN);
    bytes.asFloatBuffer().put(vector);
    return Ascii.text(bytes.array());
  }

  /** Splits a command at its spaces, and replaces each {@code ?} with the next value. */
  static byte[][] command(String template, Object... values) {
    Iterator<Object> next = List.of(values).iterator();
    return Stream.of(template.split("\\s+"))
        .map(word -> Ascii.bytes(word.equals("?") ? next.next().toString() : word))
        .toArray(byte[][]::new);
  }

  /** All strings and integers of a reply that is no error, in order. */
  static List<String> flatten(Reply reply) {
    return switch (Notation.resp2(reply)) {
      case Reply.Array array ->
          array.elements().stream().flatMap(each -> flatten(each).stream()).toList();
      case Reply.Bulk bulk -> List.of(Ascii.text(bulk.bytes()));
      case Reply.Simple simple -> List.of(simple.text());
      case Reply.Error error -> throw new AssertionError(error.text());
      default -> List.of(Notation.inline(reply));
    };
  }

  List<String> call(String template, Object... values) {
    return flatten(execute(command(template, values)));
  }

  @Override
  public Reply execute(byte[][] argv) {
    String[] words = Stream.of(argv).map(Ascii::text).toArray(String[]::new);
    try {
      switch (words[0]) {
        case "HELLO" -> resp3 = words[1].equals("3");
        case "FT.CREATE" ->
            create(IndexDefinition.parse(words[1], List.of(argv).subList(2, argv.length)));
        case "HSET" -> put(argv[1], hash(Arrays.copyOfRange(words, 2, words.length)));
        case "JSON.SET" ->
            put(argv[1], new JsonValue(JsonParser.parse(argv[3], JsonBudget.UNLIMITED)));
        case "DEL" -> put(argv[1], null);
        case "FT.CURSOR" -> {
          return inProtocol(
              cursorCompletion.apply(
                  requireNonNull(cursor)
                      .read(words.length > 5 ? Long.parseLong(words[5]) : 0, CURSOR_ID, resp3)));
        }
        default -> {
          return inProtocol(search(argv));
        }
      }
      return Reply.OK;
    } catch (CommandException e) {
      return e.reply();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private void create(IndexDefinition created) throws IOException {
    reset();
    definition = created;
    for (int i = 0; i < count; i++) {
      shards.add(LuceneIndex.open(directory.resolve("shard" + i), created, resources));
    }
  }

  private void put(byte[] key, @Nullable Value value) throws IOException {
    if (requireNonNull(definition).covers(key)) {
      shards.get(HashSlot.of(key) % count).put(key, value);
    }
  }

  private Reply search(byte[][] argv) throws IOException {
    SearchRequest request =
        SearchRequest.parse(requireNonNull(definition), argv, hasOneRound, limits.reserve());
    if (flushes) {
      advance(0);
    }
    try {
      if (hasOneRound || !(request instanceof RowRequest rows)) {
        List<Reply> parts = ask((view, excluded) -> request.runOnShard(view, excluded, limits));
        return reply(
            request.merge(parts, resp3, limits),
            result -> result.completion().apply(List.of(), limits));
      }
      List<Reply> answers =
          statistics.select(
              rows,
              1,
              count == 1,
              round -> ask((view, excluded) -> round.answer(rows, view, excluded, limits)));
      List<IndexView> asked = List.copyOf(views);
      UnaryOperator<Map<Integer, int[]>> check =
          wanted -> {
            assertThat(wanted.keySet()).allMatch(part -> Round.holdsView(answers.get(part)));
            return wanted;
          };
      return reply(
          rows.merge(Answers.results(answers), true, resp3, limits),
          result ->
              result
                  .completion()
                  .apply(
                      Answers.contents(
                          result.documents(),
                          Answers.inlined(answers),
                          wanted -> fetch(rows, asked, check.apply(wanted))),
                      limits));
    } finally {
      release(views);
    }
  }

  private Reply reply(SearchResult result, Function<SearchResult.Deferred, Reply> completion) {
    return switch (result) {
      case SearchResult.Complete complete -> complete.reply();
      case SearchResult.Deferred deferred -> completion.apply(deferred);
      case SearchResult.Cursor opened -> {
        release(cursorViews);
        views.forEach(view -> cursorViews.add(view.retain()));
        cursor = opened;
        cursorCompletion = completion;
        yield completion.apply(opened.read(0, CURSOR_ID, resp3));
      }
    };
  }

  private interface Question {
    Reply answer(IndexView view, SlotSet excluded) throws IOException;
  }

  private List<Reply> ask(Question question) {
    rounds++;
    release(views);
    List<SlotSet> exclusions =
        separateSlots.isEmpty()
            ? List.of(SlotSet.NONE)
            : List.of(separateSlots, SlotSet.ALL.where(slot -> !separateSlots.has(slot)));
    List<Reply> parts = new ArrayList<>();
    try {
      for (LuceneIndex shard : shards) {
        for (SlotSet excluded : exclusions) {
          views.add(shard.view());
          parts.add(send(question.answer(views.getLast(), excluded)));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return parts;
  }

  private Map<Integer, Reply> fetch(
      RowRequest request, List<IndexView> asked, Map<Integer, int[]> wanted) {
    Map<Integer, Reply> fetched = new HashMap<>();
    wanted.forEach((part, numbers) -> {
      try {
        fetched.put(part, send(request.fetch(asked.get(part), numbers, limits)));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
    return fetched;
  }

  private Reply send(Reply reply) {
    ByteSink sent = new ByteSink(64);
    ReplyCodec.encode(reply, sent, sent::block);
    sentBytes += sent.size();
    return ReplyCodec.decode(new ByteSource(sent.toByteArray()));
  }

  private static void release(List<IndexView> open) {
    open.forEach(IndexView::close);
    open.clear();
  }

  /** The heap that the last cursor holds. */
  long cursorBytes() {
    return requireNonNull(cursor).bytes();
  }

  private Reply inProtocol(Reply reply) {
    return resp3 ? reply : Notation.resp2(reply);
  }

  /** Runs the maintenance, which turns each overlay into a segment. */
  @Override
  public void advance(long millis) {
    nowNanos += TimeUnit.MILLISECONDS.toNanos(millis);
    try {
      for (LuceneIndex shard : shards) {
        shard.maintain(nowNanos);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void reset() {
    release(cursorViews);
    shards.forEach(LuceneIndex::abort);
    shards.clear();
  }

  @Override
  public void listen(boolean on) {
    assertThat(on).as("keyspace notifications").isFalse();
  }

  @Override
  public List<String> events() {
    return List.of();
  }

  @Override
  public void close() {
    reset();
    resources.close();
  }
}
