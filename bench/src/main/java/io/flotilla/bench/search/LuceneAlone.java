package io.flotilla.bench.search;

import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.lucene.codecs.KnnVectorsFormat;
import org.apache.lucene.codecs.lucene104.Lucene104Codec;
import org.apache.lucene.codecs.lucene99.Lucene99HnswVectorsFormat;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.DoubleField;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.KeywordField;
import org.apache.lucene.document.KnnFloatVectorField;
import org.apache.lucene.document.StoredField;
import org.apache.lucene.document.StringField;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.ConcurrentMergeScheduler;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.StoredFields;
import org.apache.lucene.index.Term;
import org.apache.lucene.index.VectorSimilarityFunction;
import org.apache.lucene.search.BooleanClause;
import org.apache.lucene.search.BooleanQuery;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.KnnFloatVectorQuery;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreDoc;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.search.TopScoreDocCollectorManager;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.MMapDirectory;
import org.apache.lucene.store.NRTCachingDirectory;
import org.apache.lucene.util.IOUtils;

/**
 * The baseline: one Lucene index in this process, without a network, a log or replicas. It reopens
 * its reader for a search that follows a write, and builds its graphs while it loads.
 */
public final class LuceneAlone implements MeasuredIndex {
  private static final String KEY = "key";
  private static final int BUFFER_MEGABYTES = 64;

  // Flotilla's defaults for HNSW.
  private static final int LINKS = 16;
  private static final int CONSTRUCTION_CANDIDATES = 200;
  private static final int SEARCH_CANDIDATES = 50;

  private final Corpus corpus;
  private final Directory directory;
  private final ConcurrentMergeScheduler merges = new ConcurrentMergeScheduler();
  private final IndexWriter writer;
  private DirectoryReader reader;

  public LuceneAlone(Path path, Corpus corpus) throws IOException {
    this.corpus = corpus;
    directory = new NRTCachingDirectory(new MMapDirectory(path), 1, 8);
    IndexWriterConfig config =
        new IndexWriterConfig()
            .setMergeScheduler(merges)
            .setRAMBufferSizeMB(BUFFER_MEGABYTES)
            .setUseCompoundFile(false)
            .setMaxFullFlushMergeWaitMillis(0);
    config.setCodec(
        new Lucene104Codec() {
          @Override
          public KnnVectorsFormat getKnnVectorsFormatForField(String field) {
            return new Lucene99HnswVectorsFormat(LINKS, CONSTRUCTION_CANDIDATES);
          }
        });
    writer = new IndexWriter(directory, config);
    reader = DirectoryReader.open(writer);
  }

  @Override
  public void load() throws IOException {
    for (int number = 0; number < corpus.size(); number++) {
      replace(number, number);
    }
    refresh();
  }

  @Override
  public long settle() throws IOException {
    merges.sync();
    writer.commit();
    refresh();
    return System.nanoTime();
  }

  @Override
  public long fileBytes() throws IOException {
    long bytes = 0;
    for (String file : directory.listAll()) {
      bytes += directory.fileLength(file);
    }
    return bytes;
  }

  @Override
  public void replace(int number, int id) throws IOException {
    Map<String, String> fields = corpus.fields(id);
    Document document = new Document();
    document.add(new StringField(KEY, corpus.key(number), Field.Store.YES));
    document.add(new StoredField("value", Corpus.value(fields)));
    fields.forEach((name, value) ->
        document.add(
            switch (name) {
              case Corpus.NUMBER ->
                  new DoubleField(name, Double.parseDouble(value), Field.Store.NO);
              case Corpus.TEXT -> new TextField(name, value, Field.Store.NO);
              case Corpus.VECTOR ->
                  new KnnFloatVectorField(
                      name,
                      requireNonNull(corpus.vectors()).get(id),
                      VectorSimilarityFunction.DOT_PRODUCT);
              default -> new KeywordField(name, value, Field.Store.NO);
            }));
    writer.updateDocument(new Term(KEY, corpus.key(number)), document);
  }

  @Override
  public List<Integer> findId(int id) throws IOException {
    return find(new TermQuery(new Term(Corpus.ID, Corpus.idTag(id))));
  }

  @Override
  public List<Integer> findWords(String first, String second) throws IOException {
    BooleanQuery.Builder both = new BooleanQuery.Builder();
    for (String word : List.of(first, second)) {
      both.add(new TermQuery(new Term(Corpus.TEXT, word)), BooleanClause.Occur.MUST);
    }
    return find(both.build());
  }

  @Override
  public List<Integer> findNearest(float[] vector) throws IOException {
    return find(new KnnFloatVectorQuery(Corpus.VECTOR, vector, SEARCH_CANDIDATES));
  }

  /** Counts all matches, as FT.SEARCH does. */
  private List<Integer> find(Query query) throws IOException {
    refresh();
    IndexSearcher searcher = new IndexSearcher(reader);
    searcher.setQueryCache(null);
    StoredFields stored = searcher.storedFields();
    List<Integer> numbers = new ArrayList<>();
    for (ScoreDoc hit :
        searcher.search(query, new TopScoreDocCollectorManager(RESULTS, Integer.MAX_VALUE))
            .scoreDocs) {
      numbers.add(corpus.numberOf(stored.document(hit.doc).get(KEY)));
    }
    return numbers;
  }

  private void refresh() throws IOException {
    DirectoryReader next = DirectoryReader.openIfChanged(reader);
    if (next != null) {
      reader.close();
      reader = next;
    }
  }

  @Override
  public void close() throws IOException {
    IOUtils.close(reader, writer::rollback, directory);
  }
}
