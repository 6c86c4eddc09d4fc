package io.flotilla.chaos.nemesis;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.nemesis.Fault.Injected;
import io.flotilla.chaos.nemesis.RequiredFiles.DurableEntry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Corrupts one replica's log or snapshot while its node is down, by truncating it, zeroing its tail
 * or flipping a bit.
 *
 * <p>The node must quarantine and rebuild the replica, or refuse to start with the exit code for
 * untrusted data, after which the file is restored. Two other outcomes are valid: the node sets a
 * corrupt snapshot aside if the previous snapshot and the log can replace it, and it restores
 * entries that are still in its journal.
 *
 * <p>A log is corrupted at an entry that the node recorded as durable and that none of its
 * snapshots covers. Half of the truncations fall exactly between two entries, where the file itself
 * shows no damage. A torn tail is a different case, which the node repairs.
 */
final class FileCorruption {
  static final int CORRUPT_STORAGE = 65;

  /** Startup can take a minute on a busy host. */
  private static final Duration START_TIMEOUT = Duration.ofMinutes(4);

  private static final String SERVES = "serves clients on";

  private static final String STARTED = ", but the node started anyway";

  /** How long two nodes form the quorum alone: enough for some writes and durable index updates. */
  private static final Duration TWO_NODE_PERIOD = Duration.ofSeconds(3);

  /** How long the node that lost entries runs without the node that still has them. */
  private static final Duration LEADER_DOWN_PERIOD = Duration.ofSeconds(5);

  /** Maximum number of durable entries to remove. */
  private static final int MAX_TRUNCATED_ENTRIES = 20;

  private FileCorruption() {}

  static Injected inject(NemesisContext context, Random random) {
    context.cluster().awaitHealthy();
    int node = Target.ONE.choose(context.cluster(), random).getFirst();
    context.allowExit(node);
    context.cluster().kill(node);
    try {
      Path data = context.cluster().dataOf(node);
      Corruption corruption = random.nextInt(3) == 0 ? snapshot(data, random) : log(data, random);
      if (corruption == null) {
        return new Injected(
            Cluster.nameOf(node) + " has no file to corrupt and was only killed",
            Duration.ZERO,
            () -> context.start(node));
      }
      Path file = corruption.file;
      String description = Cluster.nameOf(node) + ": " + file.getFileName() + corruption.how;
      byte[] original = Files.readAllBytes(file);
      Path link = link(context, node, file);
      Files.write(file, corruption.damaged);
      int logged = context.cluster().log(node).length();
      StartOutcome outcome = start(context, node, description);
      if (outcome == StartOutcome.QUARANTINED) {
        return quarantined(context, List.of(node), description, Duration.ZERO, link, original);
      }
      Files.delete(link);
      if (outcome != StartOutcome.SERVES || !isRepaired(context, node, logged, corruption)) {
        if (outcome == StartOutcome.SERVES) {
          context.violation(description + STARTED);
        }
        context.cluster().kill(node);
        Files.write(file, original);
        context.start(node);
        return Injected.instant(description + ", rejected at startup");
      }
      context.start(node);
      return Injected.instant(description + ", and was set aside or restored from the journal");
    } catch (IOException e) {
      throw new AssertionError("cannot access the files of " + Cluster.nameOf(node) + ": " + e, e);
    }
  }

  /**
   * Truncates a log so that acknowledged writes are at risk. All nodes except a leader and one
   * other are paused, so newly acknowledged writes exist only on those two. Both are killed, the
   * other node's log is truncated and its journal erased, and it restarts without the leader.
   *
   * <p>It must quarantine the replica or refuse to start. Otherwise it would form a quorum with the
   * paused nodes in which no member has those writes.
   */
  static Injected forget(NemesisContext context, Random random) {
    Cluster cluster = context.cluster();
    cluster.awaitHealthy();
    int leader = Target.LEADER.choose(cluster, random).getFirst();
    List<Integer> others =
        IntStream.range(0, cluster.nodes()).filter(n -> n != leader).boxed().toList();
    int other = others.get(random.nextInt(others.size()));
    List<Integer> paused = others.stream().filter(n -> n != other).toList();
    paused.forEach(cluster::pause);
    LockSupport.parkNanos(TWO_NODE_PERIOD.toNanos());
    List<Integer> both = List.of(other, leader);
    both.forEach(context::allowExit);
    both.forEach(cluster::kill);
    paused.forEach(cluster::resume);
    try {
      Corruption corruption = truncateTail(cluster.dataOf(other), random);
      Path journal =
          corruption == null ? null : RequiredFiles.journalOf(corruption.file).orElse(null);
      if (corruption == null || (journal != null && !RequiredFiles.recordsDurableBatch(journal))) {
        return new Injected(
            Cluster.nameOf(other) + " could detect no loss and was only killed with its leader",
            Duration.ZERO,
            () -> both.forEach(context::start));
      }
      byte[] original = Files.readAllBytes(corruption.file);
      String description =
          Cluster.nameOf(other)
              + ": "
              + corruption.file.getFileName()
              + corruption.how
              + ", without "
              + Cluster.nameOf(leader);
      Path link = link(context, other, corruption.file);
      Files.write(corruption.file, corruption.damaged);
      byte[] originalJournal = journal == null ? new byte[0] : eraseBatches(journal);
      StartOutcome outcome = start(context, other, description);
      if (outcome == StartOutcome.QUARANTINED) {
        return quarantined(context, both, description, LEADER_DOWN_PERIOD, link, original);
      }
      Files.delete(link);
      if (outcome == StartOutcome.SERVES) {
        context.violation(description + STARTED);
        return new Injected(
            description + STARTED, LEADER_DOWN_PERIOD, () -> both.forEach(context::start));
      }
      if (outcome == StartOutcome.NEITHER) {
        cluster.kill(other);
      }
      Files.write(corruption.file, original);
      if (journal != null) {
        Files.write(journal, originalJournal);
      }
      both.forEach(context::start);
      return Injected.instant(description + ", rejected at startup");
    } catch (IOException e) {
      throw new AssertionError("cannot access the files of " + Cluster.nameOf(other) + ": " + e, e);
    }
  }

  /** Returns a hard link that still reaches the file after the node has moved it. */
  private static Path link(NemesisContext context, int node, Path file) throws IOException {
    return Files.createLink(context.cluster().disk(node).resolve("corrupted"), file);
  }

  /** Restores a quarantined file, which only the committed log check still reads. */
  private static void restoreArchived(Path link, byte[] original) {
    try {
      Files.write(link, original);
      Files.delete(link);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Healing waits for the rebuild, because the next fault may destroy another replica. */
  private static Injected quarantined(
      NemesisContext context,
      List<Integer> killed,
      String description,
      Duration duration,
      Path link,
      byte[] original) {
    return new Injected(
        description + ", and was quarantined",
        duration,
        () -> {
          killed.forEach(context::start);
          context.cluster().awaitHealthy();
          boolean unused = context.acceptQuarantines(killed.getFirst());
          restoreArchived(link, original);
        });
  }

  /** Zeroes everything after the journal's header, and returns the original content. */
  private static byte[] eraseBatches(Path journal) throws IOException {
    byte[] original = Files.readAllBytes(journal);
    byte[] header = Arrays.copyOf(original, RequiredFiles.JOURNAL_HEADER_BYTES);
    Files.write(journal, Arrays.copyOf(header, original.length));
    return original;
  }

  /** Removes the last entries of an open log segment, including durable ones. */
  private static @Nullable Corruption truncateTail(Path data, Random random) throws IOException {
    Map<Path, List<DurableEntry>> byFile = new LinkedHashMap<>();
    for (DurableEntry choice : RequiredFiles.durableOrJournaledEntries(data)) {
      if (isOpen(choice.file())) {
        byFile.computeIfAbsent(choice.file(), f -> new ArrayList<>()).add(choice);
      }
    }
    // The log with the most entries, which is a shard's.
    List<DurableEntry> busiest =
        byFile.values().stream()
            .max(Comparator.comparingInt(choices -> choices.size()))
            .orElse(List.of());
    if (busiest.isEmpty()) {
      return null;
    }
    int count = Math.min(busiest.size(), 1 + random.nextInt(MAX_TRUNCATED_ENTRIES));
    DurableEntry choice = busiest.get(busiest.size() - count);
    return new Corruption(
        choice.file(),
        choice.location().entry().index(),
        " truncated before entry " + choice.location().entry().index(),
        Arrays.copyOf(Files.readAllBytes(choice.file()), choice.location().from()));
  }

  /**
   * @param index the first damaged log entry; -1 for a snapshot
   */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Corruption(Path file, long index, String how, byte[] damaged) {}

  private static @Nullable Corruption snapshot(Path data, Random random) throws IOException {
    List<Path> files = RequiredFiles.newestSnapshots(data);
    if (files.isEmpty()) {
      return null;
    }
    Path file = files.get(random.nextInt(files.size()));
    byte[] original = Files.readAllBytes(file);
    int offset = random.nextInt(original.length);
    return random.nextBoolean()
        ? new Corruption(file, -1, " truncated", Arrays.copyOf(original, offset))
        : new Corruption(file, -1, " has a bit flipped", flipped(original, offset, random));
  }

  private static byte[] flipped(byte[] original, int offset, Random random) {
    byte[] damaged = original.clone();
    damaged[offset] ^= (byte) (1 << random.nextInt(Byte.SIZE));
    return damaged;
  }

  private static @Nullable Corruption log(Path data, Random random) throws IOException {
    Map<Boolean, List<DurableEntry>> all =
        RequiredFiles.durableEntries(data).stream()
            .collect(Collectors.partitioningBy(choice -> isOpen(choice.file())));
    List<DurableEntry> open = all.getOrDefault(true, List.of());
    List<DurableEntry> closed = all.getOrDefault(false, List.of());
    List<DurableEntry> from =
        closed.isEmpty() || (random.nextInt(4) != 0 && !open.isEmpty()) ? open : closed;
    if (from.isEmpty()) {
      return null;
    }
    DurableEntry choice = from.get(random.nextInt(from.size()));
    byte[] original = Files.readAllBytes(choice.file());
    int first = choice.location().from();
    int within = first + 1 + random.nextInt(choice.location().to() - first - 1);
    long index = choice.location().entry().index();
    String entry = " entry " + index;
    return switch (random.nextInt(4)) {
      case 0 ->
          new Corruption(
              choice.file(),
              index,
              " has a bit flipped in" + entry,
              flipped(original, within, random));
      case 1 ->
          new Corruption(
              choice.file(), index, " truncated within" + entry, Arrays.copyOf(original, within));
      case 2 ->
          new Corruption(
              choice.file(), index, " truncated before" + entry, Arrays.copyOf(original, first));
      default -> {
        byte[] zeros = original.clone();
        Arrays.fill(zeros, first, zeros.length, (byte) 0);
        yield new Corruption(choice.file(), index, " zeroed from" + entry, zeros);
      }
    };
  }

  private static boolean isOpen(Path log) {
    return log.getFileName().toString().startsWith("log_inprogress");
  }

  /** The outcome of starting a node on a corrupt file. */
  private enum StartOutcome {
    EXITED,
    QUARANTINED,
    SERVES,
    NEITHER
  }

  private static StartOutcome start(NemesisContext context, int node, String description) {
    int served = timesServed(context, node);
    context.cluster().start(node);
    long deadline = System.nanoTime() + START_TIMEOUT.toNanos();
    while (System.nanoTime() < deadline) {
      Optional<Integer> code = context.cluster().exitCode(node);
      if (code.isPresent()) {
        if (code.get() != CORRUPT_STORAGE) {
          context.violation(description + ", and the node exited with code " + code.get());
        }
        return StartOutcome.EXITED;
      }
      boolean serves = timesServed(context, node) > served;
      if (context.acceptQuarantines(node)) {
        return StartOutcome.QUARANTINED;
      }
      if (serves) {
        return StartOutcome.SERVES;
      }
      LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
    }
    context.violation(description + ", and the node neither served nor exited");
    return StartOutcome.NEITHER;
  }

  /**
   * Whether the node set the file aside or restored it. Reads the node's log from this offset,
   * because a file set aside is deleted when the leader sends a snapshot.
   */
  private static boolean isRepaired(
      NemesisContext context, int node, int logged, Corruption corruption) {
    String log = context.cluster().log(node).substring(logged);
    String named = corruption.file.getFileName() + " cause=";
    return log.lines().anyMatch(line -> line.contains(named) && line.contains("; set aside"))
        || wasRestored(log, corruption);
  }

  /** Whether the node logged that its journal reached back to the damaged entry. */
  private static boolean wasRestored(String log, Corruption corruption) {
    Path file = corruption.file;
    Path inGroups = file.subpath(file.getNameCount() - 3, file.getNameCount());
    Matcher restored =
        Pattern.compile(Pattern.quote(inGroups + " firstIndex=") + "(\\d+)").matcher(log);
    return restored.find() && Long.parseLong(restored.group(1)) <= corruption.index;
  }

  /** Counts how often a node has logged that it serves. */
  private static int timesServed(NemesisContext context, int node) {
    return context.cluster().log(node).split(SERVES, -1).length - 1;
  }
}
