package io.flotilla.node.search;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.rdbimport.ImportException;
import io.flotilla.node.rdbimport.IndexLoader;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.statemachine.bytes.Printable;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Creates the indexes of a backup. Name conflicts follow the import's policy for existing keys. */
public final class IndexImport implements IndexLoader {
  private static final Set<String> TEMPORARY_ERRORS =
      Set.of("TIMEOUT", "CLUSTERDOWN", "TRYAGAIN", "READONLY", "OOM");

  private final ClusterAccess cluster;
  private final ImportBegin options;

  /** In a check, the indexes that the cluster would have by now. */
  private List<SearchIndex> checked;

  public IndexImport(ClusterAccess cluster, ImportBegin options) {
    this.cluster = cluster;
    this.options = options;
    this.checked = cluster.metadata().getSearchIndexesList();
  }

  @Override
  public @Nullable String load(byte[] field) {
    if (field.length > MetadataLimits.MAX_SEARCH_BYTES) {
      return "the definition is too long";
    }
    try {
      return load(SearchIndex.parseFrom(field));
    } catch (InvalidProtocolBufferException e) {
      return "the definition is corrupt";
    }
  }

  private @Nullable String load(SearchIndex index) {
    try {
      check(index, cluster.metadata());
      if (options.getCheckOnly()) {
        IndexSet next = new IndexSet(checked);
        add(index, next);
        next.validate(cluster.metadata().getFeatureLevel());
        checked = next.all();
      } else {
        new ClusterIndexes(cluster, 0).change(set -> add(index, set));
      }
      return null;
    } catch (CommandException e) {
      if (TEMPORARY_ERRORS.contains(e.reply().code())) {
        throw noProgress(e);
      }
      return describe(index, e);
    }
  }

  /** Throws if this cluster cannot have the index, whatever other indexes it has. */
  static void check(SearchIndex index, MetadataState state) {
    ClusterIndexes.requireLevel(state);
    new IndexSet(List.of(index)).validate(state.getFeatureLevel());
    IndexSet.parseNew(index, state.getFeatureLevel());
  }

  static String describe(SearchIndex index, CommandException rejection) {
    return Printable.quoted(index.getName().toByteArray())
        + ": "
        + rejection.reply().text().replaceFirst("^ERR ", "");
  }

  static ImportException noProgress(CommandException cause) {
    return new ImportException(
        ImportException.Kind.NO_PROGRESS,
        "could not change the search indexes: " + cause.reply().text());
  }

  private void add(SearchIndex index, IndexSet set) {
    ByteString name = index.getName();
    if (set.find(name) == null || set.hasDefinition(index) || mayReplace(name)) {
      set.setAlias(name, null);
      set.define(index);
    }
    if (set.hasDefinition(index)) {
      for (ByteString alias : index.getAliasesList()) {
        SearchIndex owner = set.find(alias);
        if (owner == null || (!owner.getName().equals(name) && mayReplace(alias))) {
          set.remove(alias);
          set.setAlias(alias, name);
        }
      }
    }
  }

  private boolean mayReplace(ByteString name) {
    return switch (options.getExisting()) {
      case IMPORT_EXISTING_REPLACE -> true;
      case IMPORT_EXISTING_SKIP -> false;
      default ->
          throw new CommandException(
              "ERR the cluster has a different index or alias named "
                  + Printable.quoted(name.toByteArray())
                  + "; see --existing");
    };
  }
}
