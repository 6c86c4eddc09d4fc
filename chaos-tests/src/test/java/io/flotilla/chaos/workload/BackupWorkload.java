package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;

import com.google.protobuf.ByteString;
import io.flotilla.chaos.check.ExactCut;
import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.RedisServer;
import io.flotilla.chaos.history.Ending;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.BackupRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Backups, taken at whatever the faults are doing, while other clients add numbers to sets on all
 * shards. A real Redis reads each file, and {@link ExactCut} judges what it finds there.
 *
 * <p>A backup may fail under a fault; the one in the end may not.
 */
public final class BackupWorkload implements Workload {
  /** Enough for each of five shards to have some. */
  private static final int LIVE = 16;

  private static final int USES_PER_KEY = 100;
  private static final Duration BETWEEN = Duration.ofSeconds(10);

  /** For one node: several elections, and with five nodes less than a run waits for its clients. */
  private static final Duration PATIENCE = Duration.ofSeconds(8);

  private final Keys keys;
  private final AtomicInteger numbers = new AtomicInteger();
  private final History<Integer, Long> history;

  // Touched by the first actor, then by whoever has waited for it.
  private final List<ExactCut.Copy> copies = new ArrayList<>();
  private int failed;
  private long lastNanos = System.nanoTime();
  private @Nullable Source source;

  private record Source(Cluster cluster, Path directory) {}

  public BackupWorkload(String run, AtomicInteger processes) {
    this.keys = new Keys(run + ":backup", LIVE, USES_PER_KEY);
    this.history = new History<>(processes);
  }

  /** Says before the run what is backed up, and into which directory. */
  public void backsUp(Cluster cluster, Path directory) {
    source = RedisServer.isInstalled() ? new Source(cluster, directory) : null;
  }

  @Override
  public String name() {
    return "backup";
  }

  @Override
  public void step(Actor actor) {
    if (actor.number() > 0) {
      int number = numbers.incrementAndGet();
      String key = keys.next(actor.random());
      actor.perform(
          history,
          number,
          () -> actor.client().say("SADD", key, Integer.toString(number)),
          RespValue::number);
    } else if (source != null && System.nanoTime() - lastNanos > BETWEEN.toNanos()) {
      backUp(source);
      lastNanos = System.nanoTime();
    }
  }

  @Override
  public boolean finish(Actor actor) {
    Source from = source;
    return from == null || Endings.untilDone(() -> backUp(from));
  }

  private Ending<ExactCut.Copy> backUp(Source from) {
    long askedNanos = System.nanoTime();
    Optional<ByteString> file = from.cluster().maybeAsk(PATIENCE, BackupWorkload::file);
    if (file.isEmpty()) {
      failed++;
      return new Ending.Fail<>(from.cluster().lastFailure());
    }
    long wholeNanos = System.nanoTime();
    try {
      Path directory = Files.createDirectories(from.directory().resolve("" + copies.size()));
      Files.write(directory.resolve("dump.rdb"), file.get().toByteArray());
      copies.add(new ExactCut.Copy(askedNanos, wholeNanos, numbersIn(directory)));
    } catch (IOException e) {
      throw new UncheckedIOException("backup " + copies.size() + " cannot be read", e);
    }
    return new Ending.Ok<>(copies.getLast());
  }

  private static ByteString file(AdminBlockingStub admin) {
    List<ByteString> pieces = new ArrayList<>();
    admin
        .backup(BackupRequest.getDefaultInstance())
        .forEachRemaining(part -> pieces.add(part.getData()));
    return ByteString.copyFrom(pieces);
  }

  private BitSet numbersIn(Path directory) throws IOException {
    BitSet found = new BitSet();
    try (RedisServer redis = RedisServer.onDump(directory);
        RespConnection judge =
            RespConnection.open("127.0.0.1", redis.address().getPort(), PATIENCE)) {
      for (RespValue key : elements(judge.call("KEYS", keys.prefix() + ":*"))) {
        for (RespValue member : elements(judge.call("SMEMBERS", RespValue.text(key)))) {
          found.set(Integer.parseInt(RespValue.text(member)));
        }
      }
    }
    return found;
  }

  @Override
  public List<String> judge() {
    List<Operation<Integer, Long>> writes = operations();
    List<String> violations = new ArrayList<>();
    for (int i = 0; i < copies.size(); i++) {
      for (String wrong : ExactCut.check(writes, copies.get(i))) {
        violations.add("backup " + i + " " + wrong);
      }
    }
    return violations;
  }

  @Override
  public String told() {
    return source == null
        ? "no backup was taken: there is no redis-server to read one"
        : copies.size() + " backups judged, " + failed + " told as failed";
  }

  @Override
  public List<Operation<Integer, Long>> operations() {
    return history.operations();
  }
}
