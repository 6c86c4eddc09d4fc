package io.flotilla.search.request;

import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldFlag;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.IndexOptions;
import io.flotilla.search.schema.Language;
import io.flotilla.search.schema.VectorOptions;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.stream.Stream;

/** The start of FT.INFO's reply, from which clients rebuild a definition. */
final class DefinitionReply {
  private DefinitionReply() {}

  static MapReply of(IndexDefinition definition, boolean resp3) {
    IndexOptions options = definition.options();
    MapReply rules =
        new MapReply()
            .put("key_type", options.isJson() ? "JSON" : "HASH")
            .put("prefixes", options.prefixes())
            .put("filter", options.filter())
            .put(
                "default_language",
                options.language().equals(Language.ENGLISH) ? null : options.language().name())
            .put("language_field", options.languageField())
            .put("default_score", new Reply.Double(options.score()))
            .put("score_field", options.scoreField())
            .put("payload_field", options.payloadField());
    return new MapReply()
        .put("index_name", definition.name())
        .put("index_options", options.hints())
        .put("index_definition", rules.build())
        .put(
            "attributes",
            Reply.array(
                definition.fields().stream().map(field -> attribute(field, resp3)).toList()));
  }

  private static Reply attribute(FieldDefinition field, boolean resp3) {
    MapReply map =
        new MapReply()
            .put("identifier", field.path().identifier())
            .put("attribute", field.name())
            .put("type", field.type().name());
    switch (field.type()) {
      case TEXT -> map.put("WEIGHT", new Reply.Double(field.weight()));
      case TAG -> map.put("SEPARATOR", field.separator());
      case VECTOR -> putVector(map, field.vector());
      case NUMERIC, GEO -> {}
    }
    List<String> flags = field.flags().stream().map(FieldFlag::name).toList();
    return resp3
        ? map.put("flags", flags).build()
        : Reply.array(
            Stream.<Reply>concat(
                    map.build().keysAndValues().stream(), flags.stream().map(Reply::bulk))
                .toList());
  }

  private static void putVector(MapReply map, VectorOptions vector) {
    map.put("algorithm", vector.algorithm().name())
        .put("data_type", vector.type().name())
        .put("dim", vector.dimensions())
        .put("distance_metric", vector.metric().name());
    if (vector.algorithm() == VectorOptions.Algorithm.HNSW) {
      map.put("M", vector.links())
          .put("ef_construction", vector.efConstruction())
          .put("ef_runtime", vector.efRuntime());
    }
  }
}
