package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.document.Layout;
import io.flotilla.search.document.Stemmer;
import io.flotilla.search.schema.FieldDefinition;
import io.flotilla.search.schema.FieldType;
import io.flotilla.statemachine.bytes.Ascii;
import java.io.IOException;
import org.apache.lucene.index.FilteredTermsEnum;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.Terms;
import org.apache.lucene.index.TermsEnum;
import org.apache.lucene.search.MultiTermQuery;
import org.apache.lucene.search.QueryVisitor;
import org.apache.lucene.util.AttributeSource;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.IOConsumer;
import org.apache.lucene.util.automaton.CompiledAutomaton;
import org.jspecify.annotations.Nullable;

/** Expands a pattern to the terms of each segment, within a budget. It skips stems. */
final class PatternQuery extends MultiTermQuery {
  private final TermPattern pattern;
  private final boolean hasStems;
  final Budget budget;
  private final @Nullable CompiledAutomaton automaton;

  PatternQuery(FieldDefinition field, TermPattern pattern, Budget budget) {
    super(Layout.name(field), CONSTANT_SCORE_REWRITE);
    this.pattern = pattern;
    this.hasStems = field.type() == FieldType.TEXT;
    this.budget = budget;
    this.automaton = pattern.automaton();
    budget.hold(automaton == null ? 0 : automaton.ramBytesUsed());
  }

  @Override
  protected TermsEnum getTermsEnum(Terms terms, AttributeSource attributes) throws IOException {
    return new MatchingTerms(automaton == null ? terms.iterator() : automaton.getTermsEnum(terms));
  }

  /** Visits an enumeration at each term of the pattern. */
  void forEach(LeafReader segment, IOConsumer<TermsEnum> visitor) throws IOException {
    budget.work(100);
    Terms terms = segment.terms(getField());
    for (TermsEnum each = terms == null ? TermsEnum.EMPTY : getTermsEnum(terms);
        each.next() != null; ) {
      visitor.accept(each);
    }
  }

  @Override
  public void visit(QueryVisitor visitor) {
    visitor.visitLeaf(this);
  }

  @Override
  public String toString(String field) {
    return "PatternQuery";
  }

  private final class MatchingTerms extends FilteredTermsEnum {
    MatchingTerms(TermsEnum terms) {
      super(terms, automaton == null);
      setInitialSeekTerm(new BytesRef(Ascii.bytes(pattern.prefix())));
    }

    @Override
    protected AcceptStatus accept(BytesRef bytes) {
      budget.work(20 + bytes.length);
      String term = Layout.text(bytes);
      if (!term.startsWith(pattern.prefix())) {
        return AcceptStatus.END;
      }
      boolean isWord = !term.isEmpty() && !(hasStems && term.charAt(0) == Stemmer.MARKER);
      return isWord && pattern.matches(term, budget) ? AcceptStatus.YES : AcceptStatus.NO;
    }
  }
}
