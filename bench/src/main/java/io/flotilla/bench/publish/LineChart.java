package io.flotilla.bench.publish;

import java.util.List;
import java.util.StringJoiner;
import java.util.function.Function;

/**
 * Panels that each compare two lines of medians, with a bar for the range of each point.
 *
 * <p>Chart libraries lay out text with the host's fonts, so a test could not compare their output
 * with the committed files.
 *
 * @param xAxis creates the horizontal axis from the positions of the points
 * @param legend the names of each panel's lines
 */
record LineChart(
    String title,
    String xLabel,
    Function<List<Double>, Axis> xAxis,
    List<String> legend,
    List<Panel> panels) {
  private static final int COLUMNS = 2;
  private static final int HEADER_HEIGHT = 44;
  private static final int PANEL_WIDTH = 400;
  private static final int PANEL_HEIGHT = 240;
  private static final int PLOT_LEFT = 56;
  private static final int PLOT_TOP = 30;
  private static final int PLOT_WIDTH = 316;
  private static final int PLOT_HEIGHT = 160;
  private static final int LEGEND_WIDTH = 150;

  /** The second line is dashed, so that the lines do not differ in color alone. */
  private static final String STYLE =
      """
      <style>
      text { font: 12px sans-serif; fill: #24292f }
      .title { font-size: 16px; font-weight: bold }
      .panel { font-weight: bold }
      .x { text-anchor: middle }
      .y { text-anchor: end }
      .grid { stroke: #d8dee4 }
      polyline { fill: none; stroke-width: 2 }
      .line0 { stroke: #1f5fd6; fill: #1f5fd6 }
      .line1 { stroke: #c75b00; fill: #c75b00 }
      .line1 polyline { stroke-dasharray: 6 4 }
      </style>
      <rect width="100%" height="100%" fill="#fff"/>\
      """;

  record Panel(String title, List<Line> lines) {}

  record Line(List<Point> points) {}

  record Point(double x, Measurement y) {}

  String toSvg() {
    int width = COLUMNS * PANEL_WIDTH;
    int height = HEADER_HEIGHT + Math.ceilDiv(panels.size(), COLUMNS) * PANEL_HEIGHT;
    StringJoiner svg = new StringJoiner("\n", "", "\n</svg>\n");
    svg.add(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%s\" height=\"%s\" viewBox=\"0 0 %1$s %2$s\">"
            .formatted(width, height));
    svg.add("<title>" + escape(title) + "</title>").add(STYLE);
    svg.add(text("title", PLOT_LEFT, 28, title));
    for (int i = 0; i < legend.size(); i++) {
      int left = PANEL_WIDTH + PLOT_LEFT + i * LEGEND_WIDTH;
      svg.add(
          "<g class=\"line%s\"><polyline points=\"%s,24 %s,24\"/></g>"
              .formatted(i, left, left + 26));
      svg.add(text("legend", left + 32L, 28, legend.get(i)));
    }
    for (int i = 0; i < panels.size(); i++) {
      int left = (i % COLUMNS) * PANEL_WIDTH + PLOT_LEFT;
      int bottom = HEADER_HEIGHT + (i / COLUMNS) * PANEL_HEIGHT + PLOT_TOP + PLOT_HEIGHT;
      svg.add("<g transform=\"translate(%s %s)\">".formatted(left, bottom));
      addPanel(svg, panels.get(i));
      svg.add("</g>");
    }
    return svg.toString();
  }

  /** The origin is the plot's lower left corner, so positions in the plot have a negative y. */
  private void addPanel(StringJoiner svg, Panel panel) {
    List<Point> points = panel.lines().stream().flatMap(line -> line.points().stream()).toList();
    Axis x = xAxis.apply(points.stream().map(Point::x).distinct().sorted().toList());
    Axis y = Axis.fromZero(points.stream().mapToDouble(each -> each.y().max()).max().orElseThrow());
    svg.add(text("panel", 0, -PLOT_HEIGHT - 12, panel.title()));
    for (double tick : y.ticks()) {
      long level = -y.offset(tick, PLOT_HEIGHT);
      svg.add("<path class=\"grid\" d=\"M0 %sh%s\"/>".formatted(level, PLOT_WIDTH));
      svg.add(text("y", -10, level + 4, Axis.label(tick)));
    }
    x.ticks().forEach(tick -> svg.add(text("x", x.offset(tick, PLOT_WIDTH), 18, Axis.label(tick))));
    svg.add(text("x", PLOT_WIDTH / 2, 36, xLabel));
    for (int i = 0; i < panel.lines().size(); i++) {
      svg.add("<g class=\"line" + i + "\">");
      addLine(svg, panel.lines().get(i), x, y);
      svg.add("</g>");
    }
  }

  private static void addLine(StringJoiner svg, Line line, Axis x, Axis y) {
    StringJoiner polyline = new StringJoiner(" ", "<polyline points=\"", "\"/>");
    for (Point point : line.points()) {
      long left = x.offset(point.x(), PLOT_WIDTH);
      long median = -y.offset(point.y().median(), PLOT_HEIGHT);
      long min = -y.offset(point.y().min(), PLOT_HEIGHT);
      long max = -y.offset(point.y().max(), PLOT_HEIGHT);
      polyline.add(left + "," + median);
      svg.add("<circle cx=\"%s\" cy=\"%s\" r=\"3\"/>".formatted(left, median));
      svg.add("<path d=\"M%s %sm-4 0h8m-4 0V%sm-4 0h8\"/>".formatted(left, min, max));
    }
    svg.add(polyline.toString());
  }

  private static String text(String style, long x, long y, String text) {
    return "<text class=\"%s\" x=\"%s\" y=\"%s\">%s</text>".formatted(style, x, y, escape(text));
  }

  private static String escape(String text) {
    return text.replace("&", "&amp;").replace("<", "&lt;");
  }
}
