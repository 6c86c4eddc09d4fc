package io.flotilla.cli.output;

import io.flotilla.cli.client.CliContext;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Progress display on standard error: a bar redrawn in place on a terminal, or periodic lines
 * otherwise.
 */
public final class ProgressLine {
  private static final int BAR_COLUMNS = 24;
  private static final long DRAW_NANOS = Duration.ofMillis(200).toNanos();
  private static final long LINE_NANOS = Duration.ofSeconds(5).toNanos();
  private static final int NARROW = 60;

  private final PrintWriter out;
  private final boolean interactive;
  private final int width;
  private final String label;
  private final long startBytes;
  private final long totalBytes;
  private final long startNanos = System.nanoTime();
  private long shownNanos = startNanos;
  private int longest;
  private @Nullable OverallProgress overall;

  /**
   * Creates a display for one task.
   *
   * @param label a one-word label
   * @param startBytes the starting offset
   * @param totalBytes the total size, or 0 if unknown
   */
  public ProgressLine(CliContext context, String label, long startBytes, long totalBytes) {
    this.out = context.err();
    this.interactive = context.terminal().width() > 0;
    this.width = context.terminal().width();
    this.label = label;
    this.startBytes = startBytes;
    this.totalBytes = totalBytes;
  }

  /** Makes this task the next phase of a recovery, if there is one, and shows that instead. */
  public ProgressLine within(@Nullable OverallProgress recovery) {
    overall = recovery;
    if (recovery != null) {
      recovery.begin(label);
    }
    return this;
  }

  /** Updates the progress. */
  public void update(long bytes, long keys) {
    if (overall != null && totalBytes > 0) {
      overall.update(Math.min(1, (double) bytes / totalBytes));
    }
    long now = System.nanoTime();
    if (now - shownNanos < (interactive ? DRAW_NANOS : LINE_NANOS)) {
      return;
    }
    shownNanos = now;
    if (overall == null) {
      show(bytes, keys, now);
      return;
    }
    String phase = label.toLowerCase(Locale.ROOT) + (keys > 0 ? ", " + keys + " keys" : "");
    draw(
        "Recovering",
        overall.fraction(),
        String.format(
            Locale.ROOT,
            "%3.0f %%%s  %s",
            overall.fraction() * 100,
            timeLeft(overall.secondsLeft(now)),
            phase));
  }

  private static String timeLeft(long seconds) {
    return seconds < 0
        ? ""
        : String.format(Locale.ROOT, "  %d:%02d left", seconds / 60, seconds % 60);
  }

  private void show(long bytes, long keys, long now) {
    double seconds = Math.max(1e-3, (now - startNanos) / 1e9);
    double fraction = totalBytes == 0 ? 1 : Math.min(1, (double) bytes / totalBytes);
    long perSecond = (long) ((bytes - startBytes) / seconds);
    String done =
        totalBytes == 0
            ? CellFormat.bytes(bytes)
            : String.format(
                Locale.ROOT,
                "%3.0f %%  %s of %s",
                fraction * 100,
                CellFormat.bytes(bytes),
                CellFormat.bytes(totalBytes));
    String numbers =
        String.format(Locale.ROOT, "%s  %d keys  %s/s", done, keys, CellFormat.bytes(perSecond));
    if (interactive && perSecond > 0 && totalBytes > 0) {
      numbers += timeLeft((totalBytes - bytes) / perSecond);
    }
    draw(label, fraction, numbers);
  }

  private void draw(String title, double fraction, String numbers) {
    if (!interactive) {
      out.println(title + ": " + numbers.strip());
      out.flush();
      return;
    }
    String bar = "";
    if (width >= NARROW + BAR_COLUMNS && totalBytes > 0) {
      int full = (int) (fraction * BAR_COLUMNS);
      bar = "[" + "=".repeat(full) + " ".repeat(BAR_COLUMNS - full) + "] ";
    }
    String line = title + " " + bar + numbers;
    longest = Math.max(longest, line.length());
    out.print("\r" + line + " ".repeat(longest - line.length()));
    out.flush();
  }

  /** Clears the bar, whatever the outcome, so that later output starts on a clean line. */
  public void end() {
    if (interactive && longest > 0) {
      out.print("\r" + " ".repeat(longest) + "\r");
      out.flush();
    }
  }
}
