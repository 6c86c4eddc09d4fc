package io.flotilla.chaos.workload;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ImportRequest;
import io.grpc.StatusException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Imports small RDB files whose keys span the shards, and repeats each import until it completes.
 * From then on, every read must find all keys of that file. Each key's value is its name.
 */
public final class ImportWorkload implements CrossShardWorkload {
  private static final int KEYS_PER_FILE = 20;
  private static final Duration INTERVAL = Duration.ofMillis(500);

  /** Per node. Five of them are shorter than a run's wait for its clients. */
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private static final char RDB_STRING = 0;
  private static final char RDB_END = 0xff;

  private final String run;
  private final History<Integer, List<String>> missingKeys;

  // Accessed by the only worker, and then by the thread that has joined it.
  private @Nullable Cluster cluster;
  private int imported;
  private int failed;
  private long lastNanos;

  public ImportWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.missingKeys = new History<>(processes);
  }

  @Override
  public String name() {
    return "import";
  }

  @Override
  public int clients(int nodes) {
    return 1;
  }

  @Override
  public void setCluster(Cluster cluster) {
    this.cluster = cluster;
  }

  @Override
  public void spanShards() {}

  @Override
  public Collection<String> keys() {
    return IntStream.range(0, imported).boxed().flatMap(this::keysOf).toList();
  }

  private Stream<String> keysOf(int file) {
    return IntStream.range(0, KEYS_PER_FILE).mapToObj(i -> run + ":import:" + file + ":" + i);
  }

  @Override
  public void step(ClientWorker worker) {
    if (imported > 0 && System.nanoTime() - lastNanos < INTERVAL.toNanos()) {
      read(worker, worker.random().nextInt(imported));
    } else if (importNext() instanceof Completion.Ok<Integer> file) {
      read(worker, file.result());
    }
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return Retries.untilOk(this::importNext)
        && IntStream.range(0, imported).allMatch(file -> Retries.untilOk(() -> read(worker, file)));
  }

  private Completion<Integer> importNext() {
    Cluster target = requireNonNull(cluster);
    boolean done = target.tryCall(TIMEOUT, admin -> send(admin, encode(imported))).orElse(false);
    lastNanos = System.nanoTime();
    if (done) {
      return new Completion.Ok<>(imported++);
    }
    failed++;
    return new Completion.Info<>(target.lastFailure());
  }

  /** A length below 64 takes one byte, and a checksum of zero is not verified. */
  private ByteString encode(int file) {
    StringBuilder rdb = new StringBuilder("REDIS0009");
    keysOf(file).forEach(key -> rdb.append(RDB_STRING).repeat((char) key.length() + key, 2));
    rdb.append(RDB_END).repeat(0, Long.BYTES);
    return ByteString.copyFrom(rdb.toString(), StandardCharsets.ISO_8859_1);
  }

  private static boolean send(AdminGrpc.AdminBlockingStub admin, ByteString file) {
    var call =
        AdminGrpc.newBlockingV2Stub(admin.getChannel())
            .withDeadline(admin.getCallOptions().getDeadline())
            .importFile();
    try {
      call.write(
          ImportRequest.newBuilder()
              .setBegin(
                  ImportBegin.newBuilder().setExisting(ImportExisting.IMPORT_EXISTING_REPLACE))
              .build());
      call.write(ImportRequest.newBuilder().setData(file).build());
      call.halfClose();
      boolean done = false;
      for (ImportProgress progress = call.read(); progress != null; progress = call.read()) {
        done = progress.getDone();
      }
      return done;
    } catch (StatusException e) {
      throw e.getStatus().asRuntimeException();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new AssertionError("interrupted", e);
    }
  }

  /** Reads a file's keys, and records those that are absent or have another value. */
  Completion<List<String>> read(ClientWorker worker, int file) {
    String[] command = Stream.concat(Stream.of("MGET"), keysOf(file)).toArray(String[]::new);
    return worker.perform(
        missingKeys,
        file,
        () -> worker.client().send(command),
        reply -> {
          var values = RespValue.elements(reply).iterator();
          return keysOf(file)
              .filter(key -> !values.next().equals(new RespValue.Bulk(key)))
              .toList();
        });
  }

  @Override
  public List<String> check() {
    List<String> violations = new ArrayList<>();
    for (Operation<Integer, List<String>> read : operations()) {
      if (read.completion() instanceof Completion.Ok<List<String>> ok && !ok.result().isEmpty()) {
        violations.add("import: keys of a completed import are missing or wrong: " + ok.result());
      }
    }
    return violations;
  }

  @Override
  public String summary() {
    return imported + " files imported, " + failed + " attempts failed";
  }

  @Override
  public List<Operation<Integer, List<String>>> operations() {
    return missingKeys.operations();
  }
}
