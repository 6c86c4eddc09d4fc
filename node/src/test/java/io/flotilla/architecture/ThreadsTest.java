package io.flotilla.architecture;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.AccessTarget.CodeUnitAccessTarget;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Work that a client can start runs in a {@code WorkQueue}. Every other source of threads is listed
 * here with what bounds it (decision 0049).
 */
final class ThreadsTest {
  /**
   * Virtual threads are not preempted, so each must also leave long work to {@code Computation}.
   */
  private static final Map<String, String> VIRTUAL =
      Map.ofEntries(
          entry("ClusterWideCommand", "one for each connection"),
          entry("MigrateRunner", "one for each connection, until it closes"),
          entry("RdbTransfer", "one for each connection, until it closes; few hold a permit"),
          entry("PendingParts", "one for each shard of a connection's search"),
          entry("ReplicaFeed", "one for each connection, and two brief ones for its link"),
          entry("NodeSearch", "one for each node of a connection's index change"),
          entry("SearchCalls", "one for each pending call of a peer, which PeerCalls limits"),
          entry("SystemRuntime", "one for each admitted request; few hold CoordinatorMemory"),
          entry("RunningNode", "calls of nodes, and those of operators up to CallLimit"),
          entry("S3Store", "one for each call of the archive"),
          entry("ProbeConnections", "periodic probes"),
          entry("ElectionOnDisconnect", "one for each replica whose leader disconnects"),
          entry("PlacementTasks", "periodic tasks"),
          entry("PlainPort", "periodic tasks"),
          entry("SentinelPort", "periodic tasks"),
          entry("StartupLog", "one"),
          entry("InitialMembersCheck", "one at a time"),
          entry("ArchiveLocator", "one at a time"),
          entry("LogRotation", "one"),
          entry("AuditLog", "one"),
          entry("ClientServer", "one for each node, while a starting node confirms its users"),
          entry("DirectoryRecovery", "the node does not serve"));

  /** Clients start nothing in these packages, whose platform threads need no entry. */
  private static final Pattern OWN_WORK =
      Pattern.compile(
          "io.flotilla.node(.(raft|archive|guards|peer|recovery|rollback|timing|training)\\b.*)?");

  private static final Map<String, String> PLATFORM =
      Map.ofEntries(
          entry("WorkQueue", "its own limit"),
          entry("SystemRuntime", "one for each request that holds CoordinatorMemory"),
          entry("IndexerThreads", "a few; at most one step for each index"),
          entry("IndexResources", "a few; less than one task for each segment"),
          entry("StorageUsage", "one survey at a time"),
          entry("LogRotation", "none: its one timer thread is virtual"),
          entry("AuditLog", "none: its one writer is virtual"),
          entry("FaultMonitor", "one log line at a time"),
          entry("RunningNode", "one for timers and one for ACL changes"));

  private static final JavaClasses CLASSES =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .importPackages("io.flotilla.node", "io.flotilla.search");

  @Test
  void everyVirtualThreadHasAReason() {
    assertThat(users(CLASSES, ThreadsTest::isVirtual, any -> true))
        .containsExactlyInAnyOrderElementsOf(VIRTUAL.keySet());
  }

  @Test
  void everyPlatformThreadThatAClientMayStartHasAReason() {
    assertThat(
            users(
                CLASSES,
                ThreadsTest::isPlatform,
                each -> !OWN_WORK.matcher(each.getPackageName()).matches()))
        .containsExactlyInAnyOrderElementsOf(PLATFORM.keySet());
  }

  @Test
  void onlyALogLineIsSubmittedToTheCommonPool() {
    assertThat(users(CLASSES, ThreadsTest::isCommonPool, any -> true)).isSubsetOf("FaultMonitor");
  }

  @Test
  void rulesDetectViolations() {
    JavaClasses fixture = new ClassFileImporter().importClasses(Violations.class);
    assertThat(
            List.<Predicate<CodeUnitAccessTarget>>of(
                ThreadsTest::isVirtual, ThreadsTest::isPlatform, ThreadsTest::isCommonPool))
        .allMatch(rule -> users(fixture, rule, any -> true).size() == 1);
  }

  private static final class Violations {
    @SuppressWarnings("UnusedMethod") // only its bytecode is read
    static List<?> start() {
      Executor virtual = Thread::startVirtualThread;
      return List.of(
          virtual, Executors.newCachedThreadPool(), CompletableFuture.runAsync(() -> {}));
    }
  }

  private static boolean isVirtual(CodeUnitAccessTarget target) {
    return matches(target, "java.lang.Thread.(ofVirtual|startVirtualThread)|.*newVirtualThread.*");
  }

  private static boolean isPlatform(CodeUnitAccessTarget target) {
    return !isVirtual(target)
        && matches(
            target,
            "java.lang.Thread.(ofPlatform|<init>)|java.util.concurrent.(Executors.new.*"
                + "|(.*ThreadPoolExecutor|ForkJoinPool).<init>)");
  }

  private static boolean isCommonPool(CodeUnitAccessTarget target) {
    return matches(target, "java.util.*[.](parallel|parallelStream|commonPool)")
        || (matches(target, "java.util.concurrent.Complet(ableFuture|ionStage)[.].*Async")
            && target.getRawParameterTypes().stream()
                .noneMatch(type -> type.isEquivalentTo(Executor.class)));
  }

  private static boolean matches(CodeUnitAccessTarget target, String pattern) {
    return target.getOwner().getName().startsWith("java.")
        && (target.getOwner().getName() + "." + target.getName()).matches(pattern);
  }

  /** The top-level classes that call or refer to such a method. */
  private static Set<String> users(
      JavaClasses classes, Predicate<CodeUnitAccessTarget> rule, Predicate<JavaClass> isChecked) {
    Set<String> names = new TreeSet<>();
    for (JavaClass each : classes) {
      if (isChecked.test(each)
          && each.getCodeUnitAccessesFromSelf().stream()
              .anyMatch(access -> rule.test(access.getTarget()))) {
        names.add(each.getName().replaceAll(".*[.]|[$].*", ""));
      }
    }
    return names;
  }
}
