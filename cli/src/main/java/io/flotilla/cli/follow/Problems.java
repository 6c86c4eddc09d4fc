package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.TerminalText;
import io.flotilla.proto.follow.KeyName;
import io.flotilla.proto.follow.KeyProblem;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The keys, libraries and indexes that currently cannot be made equal to the source's. */
final class Problems {
  /** Further keys are only counted, until the next full scan. */
  private static final int MAX_TRACKED_BYTES = 8 << 20;

  private static final int ENTRY_OVERHEAD_BYTES = 256;
  private static final int MAX_SHOWN = 20;
  private static final int MAX_NAME_BYTES = 80;

  private final Consumer<String> warnings;
  private final Map<KeyName, KeyProblem> keys = new LinkedHashMap<>();
  private List<String> libraries = List.of();
  private List<String> indexes = List.of();
  private long trackedBytes;
  private long untracked;
  private boolean hasUntrackedUnreadable;
  private int warned;

  /** Creates an empty list that passes the first problems to {@code warnings}. */
  Problems(Consumer<String> warnings) {
    this.warnings = warnings;
  }

  /** Records the outcome of a key's latest copy: why it failed, or null. */
  void update(KeyName key, @Nullable KeyProblem problem) {
    if (problem == null && keys.isEmpty()) {
      return; // Hashing a protobuf message is slow.
    }
    int bytes = ENTRY_OVERHEAD_BYTES + key.getName().size();
    if (problem == null) {
      trackedBytes -= keys.remove(key) == null ? 0 : bytes;
    } else if (trackedBytes >= MAX_TRACKED_BYTES && !keys.containsKey(key)) {
      untracked++;
      hasUntrackedUnreadable |= problem.getUnreadable();
    } else if (keys.put(key, problem) == null) {
      trackedBytes += bytes;
      warn(describe(key, problem.getReason()));
    }
  }

  void setLibraries(List<String> reasons) {
    libraries = warnOfNew("function library ", reasons, libraries);
  }

  void setIndexes(List<String> reasons) {
    indexes = warnOfNew("search index ", reasons, indexes);
  }

  private List<String> warnOfNew(String kind, List<String> reasons, List<String> previous) {
    List<String> current =
        reasons.stream().map(reason -> kind + TerminalText.line(reason)).toList();
    current.stream().filter(each -> !previous.contains(each)).forEach(this::warn);
    return current;
  }

  private void warn(String problem) {
    if (warned < MAX_SHOWN) {
      warned++;
      warnings.accept("Warning: " + problem + ".");
    }
  }

  void clearKeys() {
    keys.clear();
    trackedBytes = 0;
    untracked = 0;
    hasUntrackedUnreadable = false;
  }

  /** The keys that {@link #lines} can name. */
  List<KeyName> firstKeys() {
    return keys.keySet().stream().limit(MAX_SHOWN).toList();
  }

  long keyCount() {
    return keys.size() + untracked;
  }

  long count() {
    return keyCount() + libraries.size() + indexes.size();
  }

  /** Describes the first problems, and counts the rest. */
  List<String> lines() {
    Stream<String> shown =
        Stream.concat(
                Stream.concat(libraries.stream(), indexes.stream()),
                keys.entrySet().stream()
                    .map(each -> describe(each.getKey(), each.getValue().getReason())))
            .limit(MAX_SHOWN);
    return (count() > MAX_SHOWN
            ? Stream.concat(shown, Stream.of("and " + (count() - MAX_SHOWN) + " more"))
            : shown)
        .toList();
  }

  /** Throws if there are any problems. */
  void requireNone(ExitCode exitCode) {
    if (count() > 0) {
      throw new CliException(
          exitCode,
          "invalid-data",
          "Some of the source's data cannot be copied exactly:\n  "
              + String.join("\n  ", lines())
              + "\nChange or delete it at the source, or accept the difference with --skip-invalid.");
    }
  }

  /** Throws if any key has a format that Flotilla cannot read. */
  void requireNoneUnreadable() {
    List<KeyProblem> found = keys.values().stream().filter(KeyProblem::getUnreadable).toList();
    if (hasUntrackedUnreadable || !found.isEmpty()) {
      throw unreadable(ExitCode.DIVERGED, found);
    }
  }

  /** Throws if more than half of the source's keys are skipped. */
  void requireMostCopied(ExitCode exitCode, long skippedKeys, long sourceKeys) {
    if (2 * skippedKeys > sourceKeys) {
      throw new CliException(
          exitCode,
          "most-keys-skipped",
          skippedKeys
              + " of the source's "
              + sourceKeys
              + " keys cannot be copied:\n  "
              + String.join("\n  ", lines())
              + "\n--skip-invalid skips at most half of the keys. Convert or delete them at the source.");
    }
  }

  static CliException unreadable(ExitCode exitCode, List<KeyProblem> problems) {
    return new CliException(
        exitCode,
        "unreadable-format",
        "Flotilla cannot read the format of some of the source's values:"
            + problems.stream()
                .limit(MAX_SHOWN)
                .map(each -> "\n  " + describe(each.getKey(), each.getReason()))
                .collect(Collectors.joining())
            + "\nUpgrade Flotilla, or rewrite or delete these keys at the source. --skip-invalid does not skip them.");
  }

  static KeyProblem of(String reason) {
    return KeyProblem.newBuilder().setReason(reason).build();
  }

  static String describe(KeyName key, String reason) {
    ByteString name = key.getName();
    return "key \""
        + TextFormat.escapeBytes(name.substring(0, Math.min(name.size(), MAX_NAME_BYTES)))
        + (name.size() > MAX_NAME_BYTES ? "\"…" : "\"")
        + (key.getDatabase() == 0 ? "" : " of database " + key.getDatabase())
        + ": "
        + TerminalText.line(reason);
  }
}
