package io.flotilla.search.index;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.common.SearchLimit;
import io.flotilla.search.document.Layout;
import io.flotilla.search.schema.FieldType;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.search.schema.VectorOptions;
import java.io.IOException;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.lucene.codecs.Codec;
import org.apache.lucene.codecs.KnnVectorsFormat;
import org.apache.lucene.codecs.KnnVectorsReader;
import org.apache.lucene.codecs.KnnVectorsWriter;
import org.apache.lucene.codecs.lucene104.Lucene104Codec;
import org.apache.lucene.codecs.lucene99.Lucene99HnswVectorsFormat;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.SegmentInfo;
import org.apache.lucene.index.SegmentReadState;
import org.apache.lucene.index.SegmentWriteState;

/**
 * Lucene's HNSW format, with more dimensions and with graphs only in large merged segments. A flush
 * therefore never waits for a graph. The files have the standard format's name and content.
 */
final class VectorFormat extends KnnVectorsFormat {
  /** Scanning fewer vectors takes about as long as searching their graph. */
  static final int MIN_GRAPH_DOCUMENTS = 2000;

  private static final KnnVectorsFormat STANDARD = new Lucene99HnswVectorsFormat();

  private final VectorOptions options;

  private VectorFormat(VectorOptions options) {
    super(STANDARD.getName());
    this.options = options;
  }

  /** The default codec, with this format for each vector field. */
  static Codec codec(IndexDefinition definition) {
    Map<String, VectorFormat> formats =
        definition.fields().stream()
            .filter(field -> field.type() == FieldType.VECTOR)
            .collect(Collectors.toMap(Layout::name, field -> new VectorFormat(field.vector())));
    return new Lucene104Codec() {
      @Override
      public KnnVectorsFormat getKnnVectorsFormatForField(String field) {
        return requireNonNull(formats.get(field));
      }
    };
  }

  /** Whether the HNSW fields of this segment have graphs. */
  static boolean hasGraphs(SegmentInfo segment) {
    return IndexWriter.SOURCE_MERGE.equals(segment.getDiagnostics().get(IndexWriter.SOURCE))
        && segment.maxDoc() >= MIN_GRAPH_DOCUMENTS;
  }

  @Override
  public KnnVectorsWriter fieldsWriter(SegmentWriteState state) throws IOException {
    boolean buildsGraph =
        options.algorithm() == VectorOptions.Algorithm.HNSW && hasGraphs(state.segmentInfo);
    return new Lucene99HnswVectorsFormat(
            options.links(), options.efConstruction(), buildsGraph ? 0 : Integer.MAX_VALUE)
        .fieldsWriter(state);
  }

  @Override
  public KnnVectorsReader fieldsReader(SegmentReadState state) throws IOException {
    return STANDARD.fieldsReader(state);
  }

  @Override
  public int getMaxDimensions(String field) {
    return SearchLimit.DIMENSIONS.max();
  }
}
