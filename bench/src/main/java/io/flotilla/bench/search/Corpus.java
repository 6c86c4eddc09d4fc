package io.flotilla.bench.search;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Generated documents with three tags and a number, and optionally a text or a vector.
 *
 * @param name names the index, and begins each key
 * @param words the length of the text
 */
public record Corpus(String name, int size, int words, @Nullable Vectors vectors) {
  static final String ID = "id";
  static final List<String> TAGS = List.of(ID, "group", "owner");
  static final String NUMBER = "time";
  static final String TEXT = "body";
  static final String VECTOR = "vector";

  private static final int VOCABULARY = 50_000;

  String prefix() {
    return name + ":";
  }

  String key(int number) {
    return prefix() + number;
  }

  int numberOf(String key) {
    return Integer.parseInt(key.substring(prefix().length()));
  }

  static String idTag(int id) {
    return "id" + id;
  }

  /** Returns the fields of the document with this ID, with one character per byte. */
  Map<String, String> fields(int id) {
    SplittableRandom random = new SplittableRandom(id).split();
    Map<String, String> fields = new LinkedHashMap<>();
    fields.put(ID, idTag(id));
    fields.put("group", "g" + random.nextInt(100));
    fields.put("owner", new UUID(random.nextInt(10_000), 0).toString());
    fields.put(NUMBER, Long.toString(random.nextLong(1_700_000_000_000L, 1_701_000_000_000L)));
    if (words > 0) {
      // A word's frequency is inversely proportional to its rank, as in natural text.
      fields.put(
          TEXT,
          random
              .doubles(words)
              .mapToObj(x -> word((int) Math.pow(VOCABULARY, x)))
              .collect(Collectors.joining(" ")));
    }
    if (vectors != null) {
      fields.put(VECTOR, encode(vectors.get(id)));
    }
    return fields;
  }

  /** Returns the word with this rank by frequency. */
  public static String word(int rank) {
    return "w" + Long.toString(rank * 40_503L, Character.MAX_RADIX);
  }

  static String encode(float[] vector) {
    ByteBuffer bytes =
        ByteBuffer.allocate(vector.length * Float.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    bytes.asFloatBuffer().put(vector);
    return new String(bytes.array(), ISO_8859_1);
  }

  /** Concatenates the names and values of fields. */
  static byte[] value(Map<String, String> fields) {
    StringBuilder value = new StringBuilder();
    fields.forEach((field, content) -> value.append(field).append(content));
    return value.toString().getBytes(ISO_8859_1);
  }

  /** Returns the mean size of a document's field names and values, from a sample. */
  public double valueBytes() {
    return IntStream.range(0, 100)
        .map(i -> value(fields(size / 100 * i)).length)
        .average()
        .orElseThrow();
  }
}
