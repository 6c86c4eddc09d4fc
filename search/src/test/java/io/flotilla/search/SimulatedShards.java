package io.flotilla.search;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexView;
import io.flotilla.search.index.IndexingHeap;
import io.flotilla.search.index.LuceneIndex;
import io.flotilla.search.request.RequestLimits;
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
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One index on several shards, without a keyspace or a network. HSET and JSON.SET replace the whole
 * value, and HELLO selects the protocol.
 */
final class SimulatedShards implements Subject, AutoCloseable {
  static final RequestLimits UNLIMITED = new RequestLimits(() -> 0, 1, bytes -> {});

  private static final long CURSOR_ID = 7;

  private final Path directory;
  private final int count;
  private final IndexResources resources =
      new IndexResources(IndexingHeap.of(256 << 20), () -> false);
  private final List<LuceneIndex> shards = new ArrayList<>();
  private @Nullable IndexDefinition definition;
  private SearchResult.@Nullable Cursor cursor;
  private boolean resp3;
  private long nowNanos;

  /** Whether searches read only segments, instead of an overlay. */
  boolean flushes;

  /** If not empty, each shard returns one part for these slots and one for the others. */
  SlotSet separateSlots = SlotSet.NONE;

  RequestLimits limits = UNLIMITED;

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
              requireNonNull(cursor)
                  .read(words.length > 5 ? Long.parseLong(words[5]) : 0, CURSOR_ID, resp3));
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
    SearchRequest request = SearchRequest.parse(requireNonNull(definition), argv, limits.reserve());
    if (flushes) {
      advance(0);
    }
    List<SlotSet> exclusions =
        separateSlots.isEmpty()
            ? List.of(SlotSet.NONE)
            : List.of(separateSlots, SlotSet.ALL.where(slot -> !separateSlots.has(slot)));
    List<Reply> parts = new ArrayList<>();
    for (LuceneIndex shard : shards) {
      for (SlotSet excluded : exclusions) {
        try (IndexView view = shard.view()) {
          ByteSink sent = new ByteSink(64);
          ReplyCodec.encode(request.runOnShard(view, excluded, limits), sent, sent::block);
          parts.add(ReplyCodec.decode(new ByteSource(sent.toByteArray())));
        }
      }
    }
    return switch (request.merge(parts, resp3, limits)) {
      case SearchResult.Complete complete -> complete.reply();
      case SearchResult.Cursor opened -> {
        cursor = opened;
        yield opened.read(0, CURSOR_ID, resp3);
      }
    };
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
