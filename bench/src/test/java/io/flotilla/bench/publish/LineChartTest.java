package io.flotilla.bench.publish;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.bench.publish.LineChart.Line;
import io.flotilla.bench.publish.LineChart.Panel;
import io.flotilla.bench.publish.LineChart.Point;
import java.io.StringReader;
import java.util.List;
import javax.xml.xpath.XPathExpressionException;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.xml.sax.InputSource;

final class LineChartTest {
  private final Line line =
      new Line(List.of(point(1, 1, 1, 1), point(10, 4, 1, 2), point(100, 3, 3, 3)));
  private final String svg =
      new LineChart(
              "a < b & c",
              "x",
              Axis::logarithmic,
              List.of("line"),
              List.of(new Panel("panel", List.of(line))))
          .toSvg();

  @Test
  void lineJoinsMediansAndBarSpansRange() {
    assertThat(svg)
        .contains("<polyline points=\"0,-40 158,-80 316,-120\"/>")
        .contains("M158 -40m-4 0h8m-4 0V-160");
  }

  @Test
  void titleStaysTextInWellFormedXml() throws XPathExpressionException {
    InputSource source = new InputSource(new StringReader(svg));

    assertThat(XPathFactory.newInstance().newXPath().evaluate("/*/*[1]", source))
        .isEqualTo("a < b & c");
  }

  @ParameterizedTest
  @CsvSource({
    "0, 0 0.2 0.4 0.6 0.8 1",
    "0.35, 0 0.1 0.2 0.3 0.4",
    "50, 0 10 20 30 40 50",
    "51, 0 20 40 60",
    "1400000, 0 500k 1M 1.5M"
  })
  void verticalAxisHasRoundTicksFromZero(double max, String labels) {
    assertThat(Axis.fromZero(max).ticks()).map(Axis::label).containsExactly(labels.split(" "));
  }

  private static Point point(double x, double first, double second, double third) {
    return new Point(x, new Measurement(List.of(first, second, third)));
  }
}
