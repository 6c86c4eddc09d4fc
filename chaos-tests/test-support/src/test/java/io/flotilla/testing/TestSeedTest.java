package io.flotilla.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.List;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** {@code -Dtests.seed} decides the inputs of randomized tests. */
final class TestSeedTest {
  @Test
  void seedDeterminesPropertyInputs() throws Exception {
    List<String> inputs = inputsWith("-Dtests.seed=7");

    assertThat(inputs).hasSize(20);
    assertThat(inputsWith("-Dtests.seed=7")).isEqualTo(inputs);
    assertThat(inputsWith("-Dtests.seed=8")).isNotEqualTo(inputs);
  }

  private static List<String> inputsWith(String seed) throws Exception {
    return ChildJvm.run(PrintsInputs.class, seed)
        .output()
        .lines()
        .filter(line -> line.startsWith("input "))
        .toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "seven", "-1", "1.5", "9999999999999999999"})
  void malformedSeedIsRejected(String text) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> TestSeed.parse(text))
        .withMessageContaining("-Dtests.seed");
  }

  /** Maven does not run nested classes. */
  static final class PrintsInputs {
    @Property(tries = 20, edgeCases = EdgeCasesMode.NONE)
    void print(@ForAll long input) {
      System.out.println("input " + input);
    }

    public static void main(String[] arguments) {
      LauncherFactory.create()
          .execute(
              LauncherDiscoveryRequestBuilder.request()
                  .selectors(selectClass(PrintsInputs.class))
                  .configurationParameter("jqwik.database", "")
                  .build());
    }
  }
}
