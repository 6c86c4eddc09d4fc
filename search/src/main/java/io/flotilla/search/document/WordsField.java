package io.flotilla.search.document;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.TokenStream;
import org.apache.lucene.analysis.tokenattributes.BytesTermAttribute;
import org.apache.lucene.analysis.tokenattributes.PositionIncrementAttribute;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.TextField;
import org.apache.lucene.util.AttributeFactory;
import org.jspecify.annotations.Nullable;

/** The terms of a TEXT field. Both the writer and the overlay can read them. */
final class WordsField extends Field {
  /** Keeps a phrase from matching across two values. */
  private static final int VALUE_GAP = 2;

  private record Token(String term, int positionIncrement) {}

  private final List<Token> tokens = new ArrayList<>();
  private int nextIncrement = 1;

  WordsField(String name) {
    super(name, TextField.TYPE_NOT_STORED);
  }

  /** Adds a word, and its stem at the same position if that differs. */
  void add(String word, String stem) {
    tokens.add(new Token(word, nextIncrement));
    if (!stem.equals(word)) {
      tokens.add(new Token(Stemmer.MARKER + stem, 0));
    }
    nextIncrement = 1;
  }

  int terms() {
    return tokens.size();
  }

  void endValue() {
    nextIncrement = VALUE_GAP;
  }

  @Override
  public TokenStream tokenStream(@Nullable Analyzer analyzer, @Nullable TokenStream reuse) {
    Replay replay = reuse instanceof Replay previous ? previous : new Replay();
    replay.remaining = tokens.iterator();
    return replay;
  }

  private static final class Replay extends TokenStream {
    private final BytesTermAttribute term = addAttribute(BytesTermAttribute.class);
    private final PositionIncrementAttribute position =
        addAttribute(PositionIncrementAttribute.class);
    private Iterator<Token> remaining = Collections.emptyIterator();

    Replay() {
      super(AttributeFactory.DEFAULT_ATTRIBUTE_FACTORY);
    }

    @Override
    public boolean incrementToken() {
      if (!remaining.hasNext()) {
        return false;
      }
      Token token = remaining.next();
      clearAttributes();
      term.setBytesRef(Layout.term(token.term));
      position.setPositionIncrement(token.positionIncrement);
      return true;
    }
  }
}
