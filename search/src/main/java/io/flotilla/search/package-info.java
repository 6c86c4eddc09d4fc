/**
 * Secondary indexes and the {@code FT.*} queries, on Apache Lucene.
 *
 * <p>Read the packages in this order. Each depends only on earlier ones.
 *
 * <ol>
 *   <li>{@code common}: {@code SearchLimit}, and the {@code Budget} that ends costly requests.
 *   <li>{@code expression}: {@code Datum}, and the expressions of APPLY and FILTER.
 *   <li>{@code schema}: {@code IndexDefinition}.
 *   <li>{@code document}: the {@code Layout} of a key's document, and its {@code DocumentMapper}.
 *   <li>{@code index}: {@code LuceneIndex}, its {@code Overlay} and its {@code Reconciliation}.
 *   <li>{@code match}: {@code Clause}, and the {@code ShardSearch} that runs one on a view.
 *   <li>{@code query}: {@code QueryParser}.
 *   <li>{@code aggregate}: {@code Pipeline}.
 *   <li>{@code request}: {@code SearchRequest}, from its arguments to the merged reply.
 *   <li>{@code replica}: keeps the indexes of a replica equal to its keyspace.
 * </ol>
 *
 * <p>Names, terms and values are Latin-1 strings, which have one character per byte.
 */
@NullMarked
package io.flotilla.search;

import org.jspecify.annotations.NullMarked;
