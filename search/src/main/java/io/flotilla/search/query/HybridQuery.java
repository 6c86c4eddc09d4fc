package io.flotilla.search.query;

import io.flotilla.search.match.Scoring;
import io.flotilla.search.match.Selection;
import io.flotilla.search.match.VectorTarget;
import org.jspecify.annotations.Nullable;

/**
 * The two searches of FT.HYBRID, and how their results are combined.
 *
 * @param window the number of results of the text search that count
 * @param neighbors the same for the vector search
 * @param isLinear whether the scores are weighted and added, instead of the reciprocals of ranks
 */
public record HybridQuery(
    Selection text,
    Scoring scoring,
    Selection vector,
    VectorTarget target,
    int window,
    int neighbors,
    boolean isLinear,
    double textWeight,
    double vectorWeight,
    double rankConstant,
    @Nullable String textScoreName,
    @Nullable String vectorScoreName,
    @Nullable String combinedScoreName) {}
