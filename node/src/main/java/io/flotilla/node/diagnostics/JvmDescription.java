package io.flotilla.node.diagnostics;

import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.RuntimeMXBean;
import java.time.Instant;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Describes the JVM and its host. The environment and system properties are never included. */
final class JvmDescription {
  /** Switches, sizes and numeric flags. Any other value can be a password or a command line. */
  private static final Pattern HARMLESS_OPTION =
      Pattern.compile(
          "-XX:[+-]\\w+|(-XX:\\w+=|-Xm[nsx]|-Xss)[0-9.]+[kKmMgGtT]?|-[-a-zA-Z]+"
              + "|--enable-native-access=ALL-UNNAMED|--sun-misc-unsafe-memory-access=\\w+");

  private static final Pattern OPTION_NAME = Pattern.compile("(-XX:\\w+|-[-\\w.]+)[=:]");

  private JvmDescription() {}

  static String ofProcess() {
    RuntimeMXBean jvm = ManagementFactory.getRuntimeMXBean();
    return """
    time: %s
    started: %s
    java: %s %s (%s)
    os: %s %s %s
    processors: %s
    load average: %s
    maximum heap bytes: %s
    garbage collectors: %s
    options: %s
    """
        .formatted(
            Instant.now(),
            Instant.ofEpochMilli(jvm.getStartTime()),
            jvm.getVmName(),
            Runtime.version(),
            jvm.getVmVendor(),
            System.getProperty("os.name"),
            System.getProperty("os.version"),
            System.getProperty("os.arch"),
            Runtime.getRuntime().availableProcessors(),
            ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage(),
            Runtime.getRuntime().maxMemory(),
            ManagementFactory.getGarbageCollectorMXBeans().stream()
                .map(GarbageCollectorMXBean::getName)
                .collect(Collectors.joining(", ")),
            jvm.getInputArguments().stream()
                .map(JvmDescription::redact)
                .collect(Collectors.joining(" ")));
  }

  static String redact(String option) {
    if (HARMLESS_OPTION.matcher(option).matches()) {
      return option;
    }
    Matcher name = OPTION_NAME.matcher(option);
    return (name.lookingAt() ? name.group() : "") + RedactedLogFormat.OMITTED;
  }
}
