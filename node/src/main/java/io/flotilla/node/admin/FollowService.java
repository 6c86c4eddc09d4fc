package io.flotilla.node.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.flotilla.node.metadata.ClusterViewBuilder;
import io.flotilla.node.placement.PlacementRpc;
import io.flotilla.node.rdbimport.FencedShards;
import io.flotilla.node.rdbimport.ImportException;
import io.flotilla.node.rdbimport.KeyListing;
import io.flotilla.node.rdbimport.KeySync;
import io.flotilla.node.rdbimport.MemoryEstimate;
import io.flotilla.node.rdbimport.SourcePayloads;
import io.flotilla.node.rdbimport.ValueLimits;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.ClusterClients;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.ImportHandler;
import io.flotilla.node.rpc.LeaderRpcClient;
import io.flotilla.node.rpc.RpcHandlers;
import io.flotilla.node.scripts.LibrarySync;
import io.flotilla.node.search.IndexSync;
import io.flotilla.node.timing.MajorityClock;
import io.flotilla.proto.admin.Measure;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.follow.CompareKeysRequest;
import io.flotilla.proto.follow.CountKeysRequest;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.FenceToken;
import io.flotilla.proto.follow.FollowGrpc;
import io.flotilla.proto.follow.GetMigrationRequest;
import io.flotilla.proto.follow.KeyComparison;
import io.flotilla.proto.follow.KeyCounts;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.ScanKeysRequest;
import io.flotilla.proto.follow.SetFenceRequest;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.follow.SyncIndexesResponse;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.proto.follow.SyncKeysResponse;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import io.flotilla.proto.follow.SyncLibrariesResponse;
import io.flotilla.proto.follow.TargetDescription;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.nodes.SurveyResponse;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.modules.ModuleTypes;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The node's side of {@code flotilla follow}. Calls are independent, so any node can serve the
 * next.
 */
final class FollowService extends FollowGrpc.FollowImplBase {
  private final Supplier<ClusterContext> cluster;
  private final LeaderRpcClient leaders;
  private final LiveMigrations migrations;
  private final PlacementRpc placement;
  private final MajorityClock clock;
  private final ImportHandler imports;
  private final ExecutorService executor;

  FollowService(
      Supplier<ClusterContext> cluster,
      ClusterClients clients,
      ImportHandler imports,
      ExecutorService executor) {
    this.cluster = cluster;
    this.leaders = clients.leaders();
    this.migrations = new LiveMigrations(leaders);
    this.placement = clients.placement();
    this.clock = clients.clock();
    this.imports = imports;
    this.executor = executor;
  }

  @Override
  public void describeTarget(DescribeTargetRequest request, StreamObserver<TargetDescription> out) {
    respond(
        out,
        state -> {
          if (request.getMigrationRun() != 0) {
            migrations.requireCurrent(request.getMigrationRun(), state);
          }
          TargetDescription.Builder description = TargetDescription.newBuilder();
          if (state.getFeatureLevel() >= FeatureLevel.SEARCH) {
            description.setSearchIndexes(state.getSearchIndexesCount());
          }
          return description
              .setRecordsMigrations(state.getFeatureLevel() >= FeatureLevel.LIVE_MIGRATIONS)
              .setDatabases(databases(state))
              .setLibraries(state.getLibrariesCount())
              .setMaxPayloadBytes(SourcePayloads.maxBytes(limits()))
              .addAllUnknownCommands(
                  request.getCommandsList().stream().filter(name -> !isKnown(name, state)).toList())
              .addAllTypes(
                  ModuleTypes.dataTypesAt(state.getFeatureLevel()).stream()
                      .map(DataType::toString)
                      .toList())
              .addAllMemoryShortages(memoryShortages(request.getDatabaseBytesList(), state))
              .addAllProblems(
                  SourcePayloads.check(request.getValuesList(), limits(), state.getFeatureLevel()))
              .setTimeMillis(clock.nowMillis())
              .build();
        });
  }

  @Override
  public void getMigration(GetMigrationRequest request, StreamObserver<LiveMigration> out) {
    respond(out, state -> migrations.latest());
  }

  @Override
  public void putMigration(LiveMigration request, StreamObserver<MigrationStatus> out) {
    respond(out, state -> migrations.put(request));
  }

  private boolean isKnown(String name, MetadataState state) {
    byte[][] argv =
        Arrays.stream(name.split("\\|", 2))
            .map(part -> part.getBytes(UTF_8))
            .toArray(byte[][]::new);
    Command command = imports.commands().find(argv[0]);
    if (command != null && command.hasSubcommands() && argv.length > 1) {
      command = command.subcommands().get(name.substring(name.indexOf('|') + 1));
    }
    return command != null && command.isAvailableAt(state.getFeatureLevel());
  }

  private List<String> memoryShortages(List<Long> databaseBytes, MetadataState state) {
    if (databaseBytes.isEmpty()) {
      return List.of();
    }
    MemoryEstimate estimate = new MemoryEstimate();
    for (int database = 0; database < databaseBytes.size(); database++) {
      checkDatabase(database, state);
      estimate.addDatabase(database, databaseBytes.get(database));
    }
    // Existing keys will be replaced, and evicting keys would leave the copy incomplete.
    long maxBytes = imports.maxMemoryBytes();
    List<SurveyResponse> capacities = new ArrayList<>();
    for (SurveyResponse node : placement.survey(state.getNodesList(), Measure.MEASURE_BYTES)) {
      long bytes =
          node.getRoomBytes() + node.getBytesList().stream().mapToLong(Long::longValue).sum();
      capacities.add(
          node.toBuilder().setRoomBytes(maxBytes == 0 ? bytes : Math.min(bytes, maxBytes)).build());
    }
    return estimate.warnings(state, capacities);
  }

  @Override
  public void countKeys(CountKeysRequest request, StreamObserver<KeyCounts> out) {
    respond(
        out,
        state -> {
          KeyListing listing = new KeyListing(shards(state, 0, 0));
          return KeyCounts.newBuilder()
              .addAllKeys(IntStream.range(0, databases(state)).mapToObj(listing::count).toList())
              .build();
        });
  }

  @Override
  public void setFence(SetFenceRequest request, StreamObserver<FenceToken> out) {
    respond(
        out,
        state -> {
          long token = UUID.randomUUID().getLeastSignificantBits(); // never 0
          writer(state, token, request.getMigrationRun()).setFence();
          return FenceToken.newBuilder().setToken(token).build();
        });
  }

  @Override
  public void syncKeys(SyncKeysRequest request, StreamObserver<SyncKeysResponse> out) {
    respond(
        out,
        state -> {
          request
              .getValuesList()
              .forEach(value -> checkDatabase(value.getKey().getDatabase(), state));
          return new KeySync(
                  writer(state, request.getFence(), request.getMigrationRun()),
                  limits(),
                  clock::nowMillis)
              .run(request);
        });
  }

  @Override
  public void compareKeys(CompareKeysRequest request, StreamObserver<KeyComparison> out) {
    respond(
        out,
        state -> {
          request
              .getValuesList()
              .forEach(value -> checkDatabase(value.getKey().getDatabase(), state));
          return new KeySync(shards(state, 0, 0), limits(), clock::nowMillis)
              .compareWithReplica(request.getValuesList());
        });
  }

  @Override
  public void syncLibraries(
      SyncLibrariesRequest request, StreamObserver<SyncLibrariesResponse> out) {
    respond(
        out,
        state ->
            new LibrarySync(leaders, request.getMigrationRun())
                .run(
                    request,
                    () ->
                        writer(state, request.getFence(), request.getMigrationRun()).checkFence()));
  }

  @Override
  public void syncIndexes(SyncIndexesRequest request, StreamObserver<SyncIndexesResponse> out) {
    respond(
        out,
        state ->
            IndexSync.run(
                leaders,
                request,
                () -> writer(state, request.getFence(), request.getMigrationRun()).checkFence()));
  }

  @Override
  public void scanKeys(ScanKeysRequest request, StreamObserver<KeyPage> out) {
    respond(
        out,
        state -> {
          checkDatabase(request.getDatabase(), state);
          return new KeyListing(shards(state, 0, 0)).scan(request, state, leaders::metadata);
        });
  }

  private static int databases(MetadataState state) {
    return state.getFeatureLevel() >= FeatureLevel.PLAIN_CLIENTS ? Databases.COUNT : 1;
  }

  private static void checkDatabase(int database, MetadataState state) {
    if (database < 0 || database >= databases(state)) {
      throw new AdminException(
          AdminException.Kind.INVALID, "bad-database", "the cluster has no database " + database);
    }
  }

  private ValueLimits limits() {
    return new ValueLimits(imports.commandBytesMax(), imports.elementBytesMax());
  }

  private FencedShards writer(MetadataState state, long token, int run) {
    migrations.requireCurrent(run, state);
    return shards(state, token, run);
  }

  private FencedShards shards(MetadataState state, long token, int run) {
    return new FencedShards(
        (group, request) ->
            leaders.load(
                cluster.get(),
                group,
                request.toBuilder().setMigrationRun(run).build(),
                AdminService.LOAD_TIMEOUT),
        ClusterViewBuilder.of(state),
        token,
        executor);
  }

  private <R> void respond(StreamObserver<R> out, Function<MetadataState, R> body) {
    RpcHandlers.respond(
        "",
        out,
        () -> {
          try {
            return body.apply(cluster.get().state().get());
          } catch (ImportException e) {
            throw ImportStreamHandler.failure(e);
          }
        });
  }
}
