package io.flotilla.node.search;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.READONLY;
import static io.flotilla.statemachine.command.CommandFlag.WRITE;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.node.clusterwide.ClusterWideCommand;
import io.flotilla.node.clusterwide.MetadataCommand;
import io.flotilla.node.clusterwide.MetadataTrial;
import io.flotilla.node.clusterwide.MultiStepChange;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRegistry;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.KeyDeletion;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.TransactionLimits;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The commands that change indexes and aliases. Any node handles them for the whole cluster. */
final class IndexCommands {
  static final CommandGroup GROUP =
      CommandGroup.of(
          "search",
          AclCategory.SEARCH,
          List.of(
              List.of(
                  spec("FT.CREATE index [ON <HASH | JSON>] [PREFIX count prefix [prefix ...]] [option ...] SCHEMA field type [option ...] [field type [option ...] ...]")
                      .summary("Creates a search index on every shard.")
                      .flags(WRITE, DENYOOM)
                      .arity(-2),
                  spec("FT.ALTER index [SKIPINITIALSCAN] SCHEMA ADD field type [option ...] [field type [option ...] ...]")
                      .level(FeatureLevel.MANY_INDEXES)
                      .summary("Adds fields to an index, and rebuilds it.")
                      .flags(WRITE, DENYOOM)
                      .arity(-5),
                  spec("FT.DROPINDEX index [DD]")
                      .since("2.0.0")
                      .summary("Deletes an index, and with DD its documents.")
                      .complexity("O(N) where N is the number of deleted documents")
                      .flags(WRITE, CommandFlag.NO_MULTI)
                      .categories(AclCategory.DANGEROUS),
                  spec("FT.DROP index [KEEPDOCS]")
                      .summary("Deletes an index, and without KEEPDOCS its documents.")
                      .complexity("O(N) where N is the number of deleted documents")
                      .flags(WRITE, CommandFlag.NO_MULTI)
                      .categories(AclCategory.DANGEROUS),
                  spec("FT.DEL index document [DD]")
                      .level(FeatureLevel.MANY_INDEXES)
                      .summary("Deletes a key if it is a document of an index.")
                      .flags(WRITE, CommandFlag.NO_MULTI),
                  spec("FT._LIST").since("2.0.0").summary("Lists the indexes.").flags(READONLY),
                  spec("FT.ALIASADD alias index")
                      .summary("Adds an alias to an index.")
                      .flags(WRITE),
                  spec("FT.ALIASUPDATE alias index")
                      .summary("Adds an alias to an index, or moves it from another one.")
                      .flags(WRITE),
                  spec("FT.ALIASDEL alias").summary("Deletes an alias.").flags(WRITE))));

  /** A request, with the state that its session had when it started, and the cluster to change. */
  private record Call(
      Session session,
      ClientRequest request,
      Permissions permissions,
      int database,
      ClusterAccess target) {
    ByteString argument(int position) {
      return UnsafeByteOperations.unsafeWrap(request.arguments()[position]);
    }

    List<byte[]> argumentsFrom(int position) {
      return Arrays.asList(request.arguments()).subList(position, request.arguments().length);
    }

    void requireAccess(Index index, boolean write) {
      index.requireAccess(permissions, request.entry().command(), request.arguments(), write);
    }

    boolean mayRead(Index index) {
      return index.isReadableBy(permissions, request.entry().command(), request.arguments());
    }

    /** Returns the index that the first argument names. */
    Index require(IndexSet set) {
      return require(set.find(argument(1)), MissingIndex.error(session.client().libraryName()));
    }

    /** Returns the index if it exists and the user may read all of its keys. */
    Index require(@Nullable SearchIndex stored, String errorIfMissing) {
      if (stored == null) {
        throw new CommandException(errorIfMissing);
      }
      Index index = IndexSet.parse(stored);
      requireAccess(index, /* write= */ false);
      return index;
    }
  }

  private final ClusterAccess cluster;
  private final ClusterIndexes indexes;
  private final NodeSearch search;

  IndexCommands(ClusterAccess cluster, NodeSearch search) {
    this.cluster = cluster;
    this.indexes = new ClusterIndexes(cluster, 0);
    this.search = search;
  }

  private static CommandSpec spec(String syntax) {
    return CommandSpec.node(syntax)
        .level(FeatureLevel.SEARCH)
        .complexity("O(N) where N is the size in bytes of all index definitions");
  }

  void bind(CommandRegistry.Bindings bindings) {
    MetadataCommand.bind(bindings, "ft.create", cluster, withCall(this::create));
    MetadataCommand.bind(bindings, "ft.alter", cluster, withCall(this::alter));
    MetadataCommand.bind(
        bindings, "ft.aliasadd", cluster, withCall(call -> setAlias(call, /* mayMove= */ false)));
    MetadataCommand.bind(
        bindings, "ft.aliasupdate", cluster, withCall(call -> setAlias(call, /* mayMove= */ true)));
    MetadataCommand.bindDeletion(bindings, "ft.aliasdel", cluster, withCall(this::deleteAlias));
    bindings
        .run("ft.dropindex", runner(call -> drop(call, hasOption(call, 2, "DD"))))
        .run("ft.drop", runner(call -> drop(call, !hasOption(call, 2, "KEEPDOCS"))))
        .run("ft.del", runner(this::deleteDocument))
        .run("ft._list", runner(this::list))
        .flushListener(this::dropAll)
        .beforeExec("flushall", this::dropAllInTrial)
        .beforeExec("flushdb", this::dropAllInTrial);
  }

  private CommandRunner runner(Function<Call, Reply> work) {
    return new MetadataCommand(cluster, withCall(work));
  }

  /** A trial has all permissions, because a queued AUTH may change the user. */
  private MetadataCommand.Change withCall(Function<Call, Reply> work) {
    return (session, request, database) -> {
      Permissions permissions = session.context().registry().authenticator().permissions(session);
      return target ->
          work.apply(
              new Call(
                  session,
                  request,
                  target.equals(cluster) ? permissions : Permissions.ALL,
                  database,
                  target));
    };
  }

  private Reply create(Call call) {
    if (call.database() != Databases.FIRST) {
      return Reply.error("Cannot create index on db != 0");
    }
    SearchIndex index = define(call, call.argument(1), call.argumentsFrom(2));
    change(
        call.target(),
        set -> {
          if (set.find(index.getName()) != null) {
            throw new CommandException("Index already exists");
          }
          set.define(index);
        });
    return Reply.OK;
  }

  /** Replaces the definition. The aliases remain, and the replicas build the index again. */
  private Reply alter(Call call) {
    byte[][] argv = call.request().arguments();
    // An index always reflects all keys, so this option cannot leave the existing ones out.
    int at = Ascii.equalsIgnoreCase(argv[2], "SKIPINITIALSCAN") ? 3 : 2;
    if (!Ascii.equalsIgnoreCase(argv[at], "SCHEMA")
        || !Ascii.equalsIgnoreCase(argv[at + 1], "ADD")) {
      throw new CommandException("Unknown argument: expected SCHEMA ADD");
    }
    change(
        call.target(),
        set -> {
          IndexDefinition old = call.require(set).definition();
          ByteString name = ByteString.copyFrom(Ascii.bytes(old.name()));
          set.define(define(call, name, old.argumentsWith(call.argumentsFrom(at + 2))));
        });
    return Reply.OK;
  }

  private SearchIndex define(Call call, ByteString name, List<byte[]> arguments) {
    SearchIndex index =
        SearchIndex.newBuilder()
            .setName(name)
            .addAllArguments(arguments.stream().map(ByteString::copyFrom).toList())
            .build();
    call.requireAccess(
        IndexSet.parseNew(index, cluster.metadata().getFeatureLevel()), /* write= */ false);
    return index;
  }

  /** redis-py sends an empty argument in place of a missing option. */
  private static boolean hasOption(Call call, int position, String option) {
    byte[][] argv = call.request().arguments();
    if (argv.length > position + 1) {
      throw new CommandException(
          RedisErrors.wrongArity(call.request().entry().command().fullName()));
    }
    boolean present = argv.length > position && argv[position].length > 0;
    if (present && !Ascii.equalsIgnoreCase(argv[position], option)) {
      throw new CommandException("Unknown argument: expected " + option);
    }
    return present;
  }

  /** Deletes the documents first, so that a retry completes an interrupted command. */
  private Reply drop(Call call, boolean withDocuments) {
    if (!withDocuments) {
      change(cluster, set -> set.remove(call.require(set).id()));
      return Reply.OK;
    }
    Index index = call.require(indexes.read());
    MultiStepChange steps = new MultiStepChange();
    deletion(call, index, steps).run(index.definition().name());
    steps.change(() -> change(cluster, set -> set.removeUnchanged(index)));
    return Reply.OK;
  }

  /** As in Redis 8, the key is deleted with or without DD. */
  private Reply deleteDocument(Call call) {
    var unused = hasOption(call, 3, "DD");
    Index index = call.require(indexes.read());
    MultiStepChange steps = new MultiStepChange();
    deletion(call, index, steps)
        .deleteDocumentsAmong(index.definition().name(), call.argumentsFrom(2).subList(0, 1));
    return Reply.integer(steps.changes());
  }

  private DocumentDeletion deletion(Call call, Index index, MultiStepChange steps) {
    call.requireAccess(index, /* write= */ true);
    if (call.database() != Databases.FIRST) {
      throw new CommandException("Cannot delete the documents of an index on db != 0");
    }
    return new DocumentDeletion(
        argv -> search.query(index, argv),
        (keys, selection) -> KeyDeletion.run(call.session(), call.request(), keys, selection),
        steps);
  }

  /** Needs the metadata group even if this node knows no index, because its copy may lag. */
  private void dropAll(Session session, NodeCommand.ReplyCallback callback) {
    new ClusterWideCommand(Target.NODE, argv -> dropAll())
        .start(session, new byte[][] {Ascii.bytes("FLUSHALL")}, callback);
  }

  private Reply dropAll() {
    try {
      List<SearchIndex> flushed = indexes.read().all(); // A retry must spare newer indexes.
      if (!flushed.isEmpty()) {
        change(cluster, set -> flushed.forEach(index -> set.remove(index.getId())));
      }
      return Reply.OK;
    } catch (CommandException e) {
      return Reply.error(
          "TIMEOUT partially applied: the keys are deleted, but the search indexes may remain: "
              + e.reply().text());
    }
  }

  private void dropAllInTrial(Session session, ClientRequest flush, TransactionLimits limits) {
    Arguments arguments = new Arguments(flush.arguments());
    boolean isValid =
        arguments.count() == 1
            || (arguments.count() == 2 && (arguments.is(1, "SYNC") || arguments.is(1, "ASYNC")));
    if (!isValid || (arguments.is(0, "FLUSHDB") && limits.database() != Databases.FIRST)) {
      return;
    }
    MetadataTrial.of(session, limits, cluster)
        .addDeletion(copy -> {
          change(copy, set -> set.retainNames(List.of()));
          return Reply.OK;
        });
  }

  private Reply list(Call call) {
    var unused = indexes.read(); // The catalog then has every acknowledged change.
    return new Reply.Set(
        search.catalog().all().stream()
            .filter(call::mayRead)
            .map(index -> Reply.bulk(Ascii.bytes(index.definition().name())))
            .toList());
  }

  private Reply setAlias(Call call, boolean mayMove) {
    ByteString alias = call.argument(1);
    change(
        call.target(),
        set -> {
          call.require(
              set.named(call.argument(2)), MissingIndex.ERROR + " (or name is an alias itself)");
          if (set.named(alias) != null) {
            throw new CommandException("Alias conflicts with an existing index name");
          }
          SearchIndex previous = set.withAlias(alias);
          if (previous != null) {
            if (!mayMove) {
              throw new CommandException("Alias already exists");
            }
            call.requireAccess(IndexSet.parse(previous), /* write= */ false);
          }
          set.setAlias(alias, call.argument(2));
        });
    return Reply.OK;
  }

  private Reply deleteAlias(Call call) {
    change(
        call.target(),
        set -> {
          call.require(set.withAlias(call.argument(1)), "Alias does not exist");
          set.setAlias(call.argument(1), null);
        });
    return Reply.OK;
  }

  /** The target is this cluster, or the copy of a trial. */
  private void change(ClusterAccess target, Consumer<IndexSet> edit) {
    if (target.equals(cluster)) {
      search.awaitVersionOnPeers(indexes.change(edit));
    } else {
      var unused = new ClusterIndexes(target, 0).change(edit);
    }
  }
}
