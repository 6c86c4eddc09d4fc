package io.flotilla.search.document;

import io.flotilla.search.common.Budget;
import java.io.IOException;
import java.io.UncheckedIOException;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.TokenStream;
import org.apache.lucene.analysis.tokenattributes.BytesTermAttribute;
import org.apache.lucene.analysis.tokenattributes.PositionIncrementAttribute;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.TextField;
import org.apache.lucene.store.ByteBuffersDataInput;
import org.apache.lucene.store.ByteBuffersDataOutput;
import org.apache.lucene.util.AttributeFactory;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.BytesRefBuilder;
import org.apache.lucene.util.FixedBitSet;
import org.jspecify.annotations.Nullable;

/** The terms of a TEXT field. Both the writer and the overlay can read them. */
final class WordsField extends Field {
  /** Keeps a phrase from matching across two values. */
  private static final int VALUE_GAP = 2;

  /** A token is its length and position increment in one number, and then its bytes. */
  private static final int INCREMENT_BITS = 2;

  /** That number, and a position in Lucene's buffer. */
  private static final int TOKEN_BYTES = 4;

  /** A distinct term in Lucene's buffer, with a margin for collisions in {@link #seen}. */
  private static final int TERM_BYTES = 128;

  /** In a shorter text, all terms count as distinct. */
  private static final int LONG_TEXT_BYTES = 16 << 10;

  private final ByteBuffersDataOutput tokens = new ByteBuffersDataOutput();
  private final Budget budget;

  /** A bit for the hash of each term so far. */
  private final @Nullable FixedBitSet seen;

  private int terms;
  private int nextIncrement = 1;

  WordsField(String name, long textBytes, Budget budget) {
    super(name, TextField.TYPE_NOT_STORED);
    budget.memory(textBytes + textBytes / Byte.SIZE);
    this.budget = budget;
    this.seen = textBytes < LONG_TEXT_BYTES ? null : new FixedBitSet(Math.toIntExact(textBytes));
  }

  /** Adds a word, and its stem at the same position if that differs. */
  void add(String word, String stem) {
    addToken(Layout.term(word), nextIncrement);
    if (!stem.equals(word)) {
      addToken(Layout.term(Stemmer.MARKER + stem), 0);
    }
    nextIncrement = 1;
  }

  private void addToken(BytesRef term, int increment) {
    boolean isRepeated =
        seen != null && seen.getAndSet(Math.floorMod(term.hashCode(), seen.length()));
    budget.memory(TOKEN_BYTES + term.length + (isRepeated ? 0L : TERM_BYTES + term.length));
    try {
      tokens.writeVInt((term.length << INCREMENT_BITS) | increment);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    tokens.writeBytes(term.bytes, term.offset, term.length);
    terms++;
  }

  int terms() {
    return terms;
  }

  void endValue() {
    nextIncrement = VALUE_GAP;
  }

  @Override
  public TokenStream tokenStream(@Nullable Analyzer analyzer, @Nullable TokenStream reuse) {
    Replay replay = reuse instanceof Replay previous ? previous : new Replay();
    replay.remaining = tokens.toDataInput();
    return replay;
  }

  private static final class Replay extends TokenStream {
    private final BytesTermAttribute term = addAttribute(BytesTermAttribute.class);
    private final PositionIncrementAttribute position =
        addAttribute(PositionIncrementAttribute.class);
    private final BytesRefBuilder bytes = new BytesRefBuilder();
    private @Nullable ByteBuffersDataInput remaining;

    Replay() {
      super(AttributeFactory.DEFAULT_ATTRIBUTE_FACTORY);
    }

    @Override
    public boolean incrementToken() throws IOException {
      if (remaining == null || remaining.position() == remaining.length()) {
        remaining = null; // Lucene retains the stream for the next document.
        return false;
      }
      int header = remaining.readVInt();
      bytes.growNoCopy(header >> INCREMENT_BITS);
      bytes.setLength(header >> INCREMENT_BITS);
      remaining.readBytes(bytes.bytes(), 0, bytes.length());
      clearAttributes();
      term.setBytesRef(bytes.get());
      position.setPositionIncrement(header & ((1 << INCREMENT_BITS) - 1));
      return true;
    }
  }
}
