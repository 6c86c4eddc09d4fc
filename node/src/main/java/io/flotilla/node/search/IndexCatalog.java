package io.flotilla.node.search;

import com.google.protobuf.ByteString;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The parsed definitions in the metadata that this node has applied. Thread-safe. */
final class IndexCatalog {
  private static final Logger log = LoggerFactory.getLogger(IndexCatalog.class);

  /** The indexes at one metadata version, with their definitions by ID. */
  record Contents(
      long version,
      List<Index> indexes,
      Map<Long, IndexDefinition> definitions,
      Map<String, Index> byName,
      long heapBytes) {
    @Nullable Index find(String nameOrAlias) {
      return byName.get(nameOrAlias);
    }
  }

  private final Supplier<MetadataState> metadata;
  private volatile Contents contents = new Contents(-1, List.of(), Map.of(), Map.of(), 0);

  IndexCatalog(Supplier<MetadataState> metadata) {
    this.metadata = metadata;
  }

  List<Index> all() {
    return current().indexes;
  }

  @Nullable Index find(String nameOrAlias) {
    return current().find(nameOrAlias);
  }

  Contents current() {
    Contents known = contents;
    return known.version == metadata.get().getVersion() ? known : refresh();
  }

  /** Waits until this node has applied a metadata version, and returns whether it has. */
  boolean awaitVersion(long version, Duration timeout) {
    return new RetryBudget(timeout).retryUntil(() -> metadata.get().getVersion() >= version);
  }

  private synchronized Contents refresh() {
    MetadataState state = metadata.get();
    List<Index> indexes = new ArrayList<>();
    Map<Long, IndexDefinition> definitions = new HashMap<>();
    for (SearchIndex stored : state.getSearchIndexesList()) {
      IndexDefinition known = contents.definitions.get(stored.getId());
      IndexDefinition definition = known == null ? parse(stored) : known;
      if (definition != null) {
        List<String> aliases =
            stored.getAliasesList().stream().map(each -> Ascii.text(each.toByteArray())).toList();
        indexes.add(new Index(stored.getId(), definition, aliases));
        definitions.put(stored.getId(), definition);
      }
    }
    Map<String, Index> byName = new HashMap<>();
    for (Index index : indexes) {
      byName.put(index.definition().name(), index);
      index.aliases().forEach(alias -> byName.put(alias, index));
    }
    long heapBytes =
        DefinitionMemory.of(
            state.getSearchIndexesList(), state, stored -> definitions.get(stored.getId()));
    Contents fresh =
        new Contents(state.getVersion(), List.copyOf(indexes), definitions, byName, heapBytes);
    contents = fresh;
    return fresh;
  }

  static @Nullable IndexDefinition parse(SearchIndex stored) {
    try {
      return IndexDefinition.parse(
          Ascii.text(stored.getName().toByteArray()),
          stored.getArgumentsList().stream().map(ByteString::toByteArray).toList());
    } catch (CommandException e) {
      log.warn(
          "ignoring a search index that this version does not support: id={} cause={}",
          stored.getId(),
          e.reply().text());
      return null;
    }
  }
}
