package io.flotilla.cli.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** The replies follow RediSearch's documentation. They were not recorded from a server. */
final class IndexInfoTest {
  /** Parses tokens up to a closing bracket. A dash stands for the empty string. */
  private static RedisReply array(Iterator<String> tokens) {
    List<RedisReply> elements = new ArrayList<>();
    for (String token = tokens.next(); !token.equals("]"); token = tokens.next()) {
      elements.add(
          token.equals("[")
              ? array(tokens)
              : RedisReply.of(RedisReply.Type.SCALAR, token.equals("-") ? "" : token));
    }
    return new RedisReply(RedisReply.Type.ARRAY, ByteString.EMPTY, elements);
  }

  private static String convert(String info) throws ProtocolException {
    return IndexInfo.createArguments(array(List.of((info + " ]").split("\\s+", -1)).iterator()))
        .stream()
        .map(ByteString::toStringUtf8)
        .collect(Collectors.joining(" "));
  }

  @Test
  void optionsOfAHashIndex() throws ProtocolException {
    String info =
        """
        index_name i index_options [ NOFREQS ]
        index_definition [ key_type HASH prefixes [ a: b: ] filter @n>1 default_language german
          default_score 0.5 score_field s payload_field __payload indexes_all false ]
        attributes [ [ identifier type attribute dim type TEXT WEIGHT 2 SORTABLE NOSTEM ]
          [ identifier t attribute t type TAG SEPARATOR m CASESENSITIVE ] ]
        num_docs 3 stopwords_list [ the an ]
        """;

    assertThat(convert(info))
        .isEqualTo(
            "ON HASH PREFIX 2 a: b: FILTER @n>1 LANGUAGE german SCORE 0.5 SCORE_FIELD s NOFREQS"
                + " STOPWORDS 2 an the SCHEMA type AS dim TEXT WEIGHT 2 SORTABLE NOSTEM"
                + " t AS t TAG SEPARATOR m CASESENSITIVE");
  }

  @Test
  void vectorsAndJsonTags() throws ProtocolException {
    String info =
        """
        index_definition [ key_type JSON ]
        attributes [ [ identifier $.t attribute t type TAG SEPARATOR - ]
          [ identifier $.v attribute v type VECTOR algorithm HNSW data_type FLOAT32 dim 4
            distance_metric COSINE M 16 ef_construction 200 INDEXMISSING ] ]
        """;

    assertThat(convert(info))
        .isEqualTo(
            "ON JSON SCHEMA $.t AS t TAG $.v AS v VECTOR HNSW 10 TYPE FLOAT32 DIM 4"
                + " DISTANCE_METRIC COSINE M 16 EF_CONSTRUCTION 200 INDEXMISSING");
  }

  @Test
  void unsupportedOptionsAreKeptForTheNodeToReject() throws ProtocolException {
    assertThat(convert("index_definition [ payload_field p new_option 1 ]"))
        .isEqualTo("PAYLOAD_FIELD p NEW_OPTION 1 SCHEMA");
    assertThatThrownBy(() -> convert("attributes [ [ f type TAG ] ]"))
        .isInstanceOf(ProtocolException.class);
  }
}
