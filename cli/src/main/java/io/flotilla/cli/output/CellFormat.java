package io.flotilla.cli.output;

import io.flotilla.cli.client.HostPort;
import io.flotilla.proto.admin.Endpoint;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.admin.NodePhase;
import io.flotilla.proto.admin.NodeStatus;
import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.json.JsonMapping;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Formats admin API values as table cells. */
public final class CellFormat {
  /** Placeholder for a missing value. */
  public static final String DASH = "-";

  private CellFormat() {}

  public static Table.Cell health(Health health) {
    return switch (health) {
      case HEALTH_OK -> new Table.Cell("ok", CellStyle.GOOD);
      case HEALTH_DEGRADED -> new Table.Cell("degraded", CellStyle.WARNING);
      case HEALTH_DOWN -> new Table.Cell("down", CellStyle.BAD);
      case HEALTH_UNSPECIFIED, UNRECOGNIZED -> new Table.Cell("unknown", CellStyle.WARNING);
    };
  }

  public static Table.Cell phase(NodeStatus node) {

    NodePhase phase = node.getPhase();
    return switch (phase) {
      case NODE_PHASE_SERVING -> new Table.Cell("serving", CellStyle.GOOD);
      case NODE_PHASE_UNFORMED, NODE_PHASE_LOADING, NODE_PHASE_DRAINED, NODE_PHASE_STOPPING ->
          new Table.Cell(JsonMapping.enumName(phase.getValueDescriptor()), CellStyle.WARNING);
      case NODE_PHASE_UNSPECIFIED, UNRECOGNIZED -> new Table.Cell("unknown", CellStyle.WARNING);
    };
  }

  static Table.Cell leader(String name) {
    return name.isEmpty() ? new Table.Cell("none", CellStyle.BAD) : Table.Cell.of(name);
  }

  public static String orDash(String text) {
    return text.isEmpty() ? DASH : text;
  }

  public static String endpoint(boolean set, Endpoint endpoint) {
    return set ? HostPort.of(endpoint).toString() : DASH;
  }

  public static String numbers(List<Integer> numbers) {
    return numbers.isEmpty()
        ? DASH
        : numbers.stream().sorted().map(String::valueOf).collect(Collectors.joining(","));
  }

  public static String ranges(List<SlotRange> ranges) {
    return ranges.isEmpty()
        ? DASH
        : ranges.stream().map(CellFormat::range).collect(Collectors.joining(","));
  }

  static String range(SlotRange range) {
    return range.getFirst() == range.getLast()
        ? Integer.toString(range.getFirst())
        : range.getFirst() + "-" + range.getLast();
  }

  /** Formats a log index, or the placeholder if it is negative. */
  static String index(long index) {
    return index < 0 ? DASH : Long.toString(index);
  }

  /** Formats bytes with a binary unit and at most four digits: {@code 12.3 MiB}. */
  public static String bytes(long bytes) {
    String[] units = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    double amount = bytes;
    int unit = 0;
    while (amount >= 1024 && unit < units.length - 1) {
      amount /= 1024;
      unit++;
    }
    return unit == 0
        ? bytes + " B"
        : String.format(Locale.ROOT, amount < 100 ? "%.1f %s" : "%.0f %s", amount, units[unit]);
  }
}
