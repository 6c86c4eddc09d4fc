package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Converts RediSearch's reply to FT.INFO into the arguments of FT.CREATE. Unknown options are
 * passed on, so that Flotilla rejects them by name instead of creating a different index.
 */
final class IndexInfo {
  private final List<ByteString> arguments = new ArrayList<>();

  private IndexInfo() {}

  /** The name of the index, also in the reply for an alias; empty if the reply has none. */
  static ByteString name(RedisReply info) throws ProtocolException {
    RedisReply name = sections(info).get("index_name");
    return name == null ? ByteString.EMPTY : name.bytes();
  }

  private static Map<String, RedisReply> sections(RedisReply info) throws ProtocolException {
    Map<String, RedisReply> sections = new HashMap<>();
    for (int i = 0; i + 1 < info.elements().size(); i += 2) {
      sections.put(info.at(i).text(), info.at(i + 1));
    }
    return sections;
  }

  static List<ByteString> createArguments(RedisReply info) throws ProtocolException {
    Map<String, RedisReply> sections = sections(info);
    RedisReply absent = RedisReply.of(RedisReply.Type.NIL, "");
    IndexInfo result = new IndexInfo();
    result.definition(sections.getOrDefault("index_definition", absent));
    sections
        .getOrDefault("index_options", absent)
        .elements()
        .forEach(option -> result.arguments.add(option.bytes()));
    RedisReply stopWords = sections.get("stopwords_list");
    if (stopWords != null) {
      result.counted("STOPWORDS", stopWords);
    }
    result.add("SCHEMA");
    for (RedisReply attribute : sections.getOrDefault("attributes", absent).elements()) {
      result.attribute(attribute);
    }
    return result.arguments;
  }

  private void definition(RedisReply pairs) throws ProtocolException {
    for (int i = 0; i < pairs.elements().size(); i += 2) {
      String name = keyword(pairs.at(i));
      RedisReply value = pairs.at(i + 1);
      switch (name) {
        case "KEY_TYPE" -> add("ON", value);
        case "PREFIXES" -> counted("PREFIX", value);
        case "DEFAULT_LANGUAGE" -> add("LANGUAGE", value);
        case "DEFAULT_SCORE" -> add("SCORE", value);
        case "INDEXES_ALL" -> {} // A storage hint.
        default -> {
          // Some versions report this default although the index does not use payloads.
          if (!(name.equals("PAYLOAD_FIELD") && value.text().equals("__payload"))) {
            add(name, value);
          }
        }
      }
    }
  }

  /** Converts {@code identifier PATH attribute NAME type TYPE}, and the options that follow. */
  private void attribute(RedisReply attribute) throws ProtocolException {
    arguments.add(attribute.at(1).bytes());
    add("AS", attribute.at(3));
    add(keyword(attribute.at(5)));
    IndexInfo vector = new IndexInfo();
    IndexInfo options = new IndexInfo();
    for (int i = 6; i < attribute.elements().size(); i++) {
      String name = keyword(attribute.at(i));
      switch (name) {
        case "ALGORITHM" -> add(keyword(attribute.at(++i)));
        case "DATA_TYPE" -> vector.add("TYPE", attribute.at(++i));
        case "DIM", "DISTANCE_METRIC", "M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON" ->
            vector.add(name, attribute.at(++i));
        case "SEPARATOR" -> {
          if (!attribute.at(++i).bytes().isEmpty()) { // Empty is the default for JSON.
            options.add(name, attribute.at(i));
          }
        }
        default -> options.arguments.add(attribute.at(i).bytes());
      }
    }
    if (!vector.arguments.isEmpty()) {
      add(Integer.toString(vector.arguments.size()));
      arguments.addAll(vector.arguments);
    }
    arguments.addAll(options.arguments);
  }

  /** Sorts the values, whose order may vary between replies. */
  private void counted(String option, RedisReply values) {
    add(option);
    add(Integer.toString(values.elements().size()));
    values.elements().stream()
        .map(RedisReply::bytes)
        .sorted(ByteString.unsignedLexicographicalComparator())
        .forEachOrdered(arguments::add);
  }

  private void add(String option, RedisReply value) {
    add(option);
    arguments.add(value.bytes());
  }

  private void add(String text) {
    arguments.add(ByteString.copyFromUtf8(text));
  }

  private static String keyword(RedisReply reply) {
    return reply.text().toUpperCase(Locale.ROOT);
  }
}
