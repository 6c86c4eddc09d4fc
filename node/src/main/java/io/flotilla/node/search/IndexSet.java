package io.flotilla.node.search;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.SearchIndexRegistry;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A mutable copy of the cluster's index definitions and aliases, for one attempt to change them.
 */
final class IndexSet {
  private static final Comparator<ByteString> NAME_ORDER =
      ByteString.unsignedLexicographicalComparator();

  private final Map<ByteString, SearchIndex> byName = new TreeMap<>(NAME_ORDER);

  IndexSet(List<SearchIndex> indexes) {
    indexes.forEach(this::put);
  }

  /** Parses a definition, or throws the error of FT.CREATE. */
  static Index parse(SearchIndex index) {
    List<byte[]> arguments =
        index.getArgumentsList().stream().map(ByteString::toByteArray).toList();
    return new Index(
        index.getId(),
        IndexDefinition.parse(index.getName().toString(ISO_8859_1), arguments),
        index.getAliasesList().stream().map(alias -> alias.toString(ISO_8859_1)).toList());
  }

  /** Like {@link #parse}, for a new definition, which all nodes at this level must support. */
  static Index parseNew(SearchIndex index, int featureLevel) {
    Index parsed = parse(index);
    if (parsed.definition().featureLevel() > featureLevel) {
      throw new CommandException(
          "ERR this definition requires a newer feature level; run 'flotilla upgrade finalize'");
    }
    return parsed;
  }

  List<SearchIndex> all() {
    return List.copyOf(byName.values());
  }

  @Nullable SearchIndex named(ByteString name) {
    return byName.get(name);
  }

  @Nullable SearchIndex withAlias(ByteString alias) {
    return byName.values().stream()
        .filter(index -> index.getAliasesList().contains(alias))
        .findAny()
        .orElse(null);
  }

  @Nullable SearchIndex find(ByteString nameOrAlias) {
    return byName.containsKey(nameOrAlias) ? named(nameOrAlias) : withAlias(nameOrAlias);
  }

  /**
   * Adds an index without its aliases. One with the same name keeps its aliases, and is rebuilt
   * only if its arguments differ. One change can commit only one new definition.
   */
  void define(SearchIndex index) {
    SearchIndex old = byName.getOrDefault(index.getName(), SearchIndex.getDefaultInstance());
    if (!hasDefinition(index)) {
      put(
          old.toBuilder()
              .clearId()
              .setName(index.getName())
              .clearArguments()
              .addAllArguments(index.getArgumentsList())
              .build());
    }
  }

  boolean hasDefinition(SearchIndex index) {
    SearchIndex own = named(index.getName());
    return own != null && own.getArgumentsList().equals(index.getArgumentsList());
  }

  void remove(long id) {
    byName.values().removeIf(index -> index.getId() == id);
  }

  /** Fails if the name has another ID meanwhile, as after FT.ALTER. */
  void removeUnchanged(Index index) {
    remove(index.id());
    if (byName.containsKey(ByteString.copyFrom(Ascii.bytes(index.definition().name())))) {
      throw new CommandException(QueryCall.INDEX_CHANGED);
    }
  }

  void remove(ByteString name) {
    byName.remove(name);
  }

  void retainNames(Collection<ByteString> names) {
    byName.keySet().retainAll(names);
  }

  /** Points an alias at the index with this name, or removes it if the name is null. */
  void setAlias(ByteString alias, @Nullable ByteString name) {
    for (SearchIndex index : all()) {
      Set<ByteString> aliases = new TreeSet<>(NAME_ORDER);
      aliases.addAll(index.getAliasesList());
      if (index.getName().equals(name) ? aliases.add(alias) : aliases.remove(alias)) {
        put(index.toBuilder().clearAliases().addAllAliases(aliases).build());
      }
    }
  }

  /** Gives the index with the same name exactly the aliases of this one. */
  void replaceAliases(SearchIndex index) {
    List<ByteString> aliases = index.getAliasesList().stream().sorted(NAME_ORDER).toList();
    byName.computeIfPresent(
        index.getName(),
        (name, own) -> own.toBuilder().clearAliases().addAllAliases(aliases).build());
  }

  /** Throws if a cluster cannot have these indexes together. */
  void validate(int featureLevel) {
    String error = SearchIndexRegistry.validate(all(), featureLevel);
    if (error != null) {
      throw CommandException.ofLimit("ERR " + error);
    }
  }

  private void put(SearchIndex index) {
    byName.put(index.getName(), index);
  }
}
