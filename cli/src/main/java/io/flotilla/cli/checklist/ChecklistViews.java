package io.flotilla.cli.checklist;

import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.output.CellStyle;
import io.flotilla.cli.output.Table;
import io.flotilla.cli.output.TerminalText;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Renders a {@link Checklist} as text or JSON. */
public final class ChecklistViews {
  private ChecklistViews() {}

  /**
   * Returns a table of the findings, then their remedies, and then the totals. A check that passes
   * shows only the value that is closest to its limit.
   */
  public static String text(Checklist checklist, Terminal terminal) {
    Table table =
        new Table().column("CHECK", 0).column("RESULT", 0).column("NODES", 0).column("DETAIL", 0);
    // A node that is down has one remedy for many checks, so each is printed only once.
    Set<String> remedies = new LinkedHashSet<>();
    for (Checklist.Item item : checklist.items()) {
      boolean passed = item.result().compareTo(Result.PASS) <= 0;
      List<Finding> shown =
          passed
              ? item.findings().subList(0, 1)
              : item.findings().stream().filter(each -> each.result() != Result.PASS).toList();
      for (Finding finding : shown) {
        table.row(
            item.check(),
            cell(passed ? item.result() : finding.result()),
            finding.result() == Result.PASS
                ? "all"
                : CellFormat.orDash(String.join(",", finding.nodes())),
            finding.detail());
        if (!passed) {
          remedies.add(
              finding.result() == Result.UNKNOWN
                  ? "unknown: " + finding.remedy()
                  : item.check() + ": " + finding.remedy() + " See " + item.check().manual());
        }
      }
    }
    StringBuilder text = new StringBuilder(table.render(terminal));
    if (!remedies.isEmpty()) {
      text.append("\nRemedies:\n");
      remedies.forEach(remedy -> text.append("- ").append(TerminalText.line(remedy)).append('\n'));
      text.append(
          "Restart a node only while health passes. To accept a finding, use --skip CHECK.\n");
    }
    return text.append('\n').append(totals(checklist)).append('\n').toString();
  }

  private static Table.Cell cell(Result result) {
    return new Table.Cell(
        result.toString(),
        switch (result) {
          case SKIPPED -> CellStyle.FAINT;
          case PASS -> CellStyle.GOOD;
          case WARNING, UNKNOWN -> CellStyle.WARNING;
          case FAILURE -> CellStyle.BAD;
        });
  }

  private static String totals(Checklist checklist) {
    return Stream.of(Result.PASS, Result.WARNING, Result.FAILURE, Result.UNKNOWN, Result.SKIPPED)
        .map(result ->
            result
                + " "
                + checklist.items().stream().filter(item -> item.result() == result).count())
        .collect(Collectors.joining(", ", "Checks: ", "."));
  }

  /** Returns all findings, including those that pass and those of skipped checks. */
  public static ObjectNode json(Checklist checklist) {
    ObjectNode json = JsonNodeFactory.instance.objectNode();
    json.put("cluster_id", checklist.clusterId()).put("exit_code", checklist.exitCode().number());
    ArrayNode checks = json.putArray("checks");
    for (Checklist.Item item : checklist.items()) {
      ArrayNode findings =
          checks
              .addObject()
              .put("name", item.check().toString())
              .put("result", item.result().toString())
              .put("manual", item.check().manual())
              .putArray("findings");
      for (Finding finding : item.findings()) {
        ObjectNode object = findings.addObject().put("result", finding.result().toString());
        finding.nodes().forEach(object.putArray("nodes")::add);
        object.put("detail", finding.detail()).put("remedy", finding.remedy());
      }
    }
    return json;
  }
}
