package io.flotilla.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** A test that hangs fails the build and shows where it hangs. */
final class TimeoutListenerTest {
  private String junitTimeout = "";
  private String junitThreadDump = "";

  @RegisterExtension
  final BeforeEachCallback readConfiguration =
      context -> {
        String prefix = "junit.jupiter.execution.timeout.";
        junitTimeout = context.getConfigurationParameter(prefix + "default").orElse("");
        junitThreadDump =
            context.getConfigurationParameter(prefix + "threaddump.enabled").orElse("");
      };

  @Test
  void buildConfiguresSameJunitTimeout() {
    assertThat(junitTimeout).isEqualTo(TestTimeouts.perTest().toSeconds() + "s");
    assertThat(junitThreadDump).isEqualTo("true");
  }

  @Test
  void uninterruptibleTestHaltsJvmWithThreadDump() throws Exception {
    ChildJvm hung = ChildJvm.run(Hangs.class, "-Dtests.timeout=2");

    assertThat(hung.exitCode()).as(hung.output()).isEqualTo(TimeoutListener.EXIT_CODE);
    assertThat(hung.output())
        .contains("Halting the test JVM")
        .contains("\"main\"")
        .contains("TimeoutListenerTest$Hangs.main");
  }

  /** Maven does not run nested classes. */
  static final class Hangs {
    @Test
    void waitsForever() {
      new CompletableFuture<Void>().join();
    }

    public static void main(String[] arguments) {
      LauncherFactory.create()
          .execute(
              LauncherDiscoveryRequestBuilder.request()
                  .selectors(selectClass(Hangs.class))
                  .configurationParameter("jqwik.database", "")
                  .build());
    }
  }
}
