package io.flotilla.architecture;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.lang.ArchRule;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.raft.storage.PinnedSnapshot;
import io.flotilla.node.raft.transport.RaftLinks;
import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Enforces the package list in docs/architecture.md, and the forbidden dependencies. Every new
 * package must be added here. Third-party libraries stay in the packages that own them: Ratis in
 * {@code raft}, Netty and gRPC in the packages that open sockets or make calls.
 */
final class ArchitectureTest {
  private static final String ROOT = "io.flotilla.node";

  private static final Set<String> PACKAGES =
      Set.of(
          "acl",
          "admin",
          "archive",
          "archive.format",
          "archive.recovery",
          "archive.store",
          "audit",
          "backup",
          "blocking",
          "clusterwide",
          "commands",
          "config",
          "consensus",
          "consistency",
          "console",
          "descriptors",
          "diagnostics",
          "forwarding",
          "guards",
          "heap",
          "logging",
          "metadata",
          "metrics",
          "migration",
          "peer",
          "placement",
          "psync",
          "pubsub",
          "raft",
          "raft.storage",
          "raft.transport",
          "rdbimport",
          "recovery",
          "replicas",
          "resp",
          "rollback",
          "routing",
          "rpc",
          "scripts",
          "search",
          "sentinel",
          "server",
          "session",
          "session.stats",
          "shard",
          "shard.hooks",
          "shard.lease",
          "shard.readindex",
          "timing",
          "tls",
          "tracking",
          "training",
          "transactions",
          "work");

  /** The packages that assemble a node from the others. */
  private static final List<String> WIRING = List.of("server", "training", "recovery");

  /** A library and the only node packages that may depend on it. */
  private record Library(String name, List<String> packages, List<String> owners) {}

  private static final List<Library> LIBRARIES =
      List.of(
          new Library("Ratis", List.of("org.apache.ratis.."), List.of("raft")),
          new Library(
              "search", List.of("io.flotilla.search..", "org.apache.lucene.."), List.of("search")),
          new Library("AWS SDK", List.of("software.amazon.."), List.of("archive.store")),
          new Library("Netty", List.of("io.netty.."), List.of("resp", "peer", "tls", "admin")),
          new Library("gRPC", List.of("io.grpc.."), List.of("admin", "rpc", "consistency", "tls")));

  /** A node package, with its subpackages, and the packages it must not depend on. */
  private record ForbiddenDependencies(String source, List<String> targets) {
    static ForbiddenDependencies of(String source, String... targets) {
      return new ForbiddenDependencies(source, List.of(targets));
    }
  }

  /** Packages that depend on the session and are used only by the wiring and the command table. */
  private static final List<String> FEATURES =
      List.of("blocking", "pubsub", "scripts", "tracking", "acl", "search");

  private static List<ForbiddenDependencies> forbiddenDependencies(String root) {
    List<ForbiddenDependencies> all = new ArrayList<>(forbiddenCoreDependencies(root));
    for (String feature : FEATURES) {
      List<String> others = new ArrayList<>(List.of(root + ".commands..", root + ".raft.."));
      FEATURES.stream()
          .filter(other -> !other.equals(feature))
          .forEach(other -> others.add(root + "." + other + ".."));
      all.add(new ForbiddenDependencies(feature, others));
    }
    all.add(new ForbiddenDependencies("clusterwide", withSubpackages(root, FEATURES)));
    return all;
  }

  private static List<ForbiddenDependencies> forbiddenCoreDependencies(String root) {
    String machine = "io.flotilla.statemachine.";
    return List.of(
        ForbiddenDependencies.of("config", root + ".*..", "io.flotilla.statemachine.."),
        ForbiddenDependencies.of("consensus", root + ".*.."),
        ForbiddenDependencies.of("timing", root + ".*.."),
        ForbiddenDependencies.of("work", root + ".*.."),
        ForbiddenDependencies.of("heap", root + ".*.."),
        ForbiddenDependencies.of("resp", root + ".raft..", root + ".shard", machine + "keyspace.."),
        ForbiddenDependencies.of("shard", root + ".resp.."),
        ForbiddenDependencies.of(
            "session",
            root + ".raft..",
            root + ".commands..",
            root + ".blocking..",
            root + ".pubsub..",
            root + ".scripts..",
            root + ".tracking..",
            root + ".acl.."),
        ForbiddenDependencies.of("commands", machine + "commands.."),
        ForbiddenDependencies.of(
            "routing",
            "java.io..",
            "java.nio.channels..",
            "java.nio.file..",
            "java.net..",
            root + ".raft.."),
        ForbiddenDependencies.of("raft", root + ".resp..", root + ".session.."),
        ForbiddenDependencies.of("migration", root + ".session..", root + ".clusterwide.."),
        ForbiddenDependencies.of(
            "placement",
            root + ".session..",
            root + ".clusterwide..",
            root + ".raft..",
            root + ".admin.."),
        ForbiddenDependencies.of(
            "rdbimport", root + ".session..", root + ".raft..", root + ".admin.."),
        ForbiddenDependencies.of("backup", root + ".session..", root + ".admin.."),
        ForbiddenDependencies.of("psync", root + ".session..", root + ".raft..", root + ".admin.."),
        ForbiddenDependencies.of("consistency", root + ".admin.."),
        ForbiddenDependencies.of(
            "console", root + ".session..", root + ".raft..", root + ".admin.."),
        ForbiddenDependencies.of("rpc", root + ".admin.."),
        ForbiddenDependencies.of("transactions", root + ".session..", root + ".raft.."),
        ForbiddenDependencies.of("forwarding", root + ".session..", root + ".raft.."),
        ForbiddenDependencies.of(
            "sentinel", root + ".commands..", root + ".pubsub..", root + ".raft.."),
        ForbiddenDependencies.of("guards", root + ".session..", root + ".raft.."),
        ForbiddenDependencies.of("replicas", root + ".session.."),
        ForbiddenDependencies.of("peer", machine + "keyspace.."));
  }

  private static final JavaClasses NODE =
      new ClassFileImporter().importPath(Path.of("target", "classes"));

  @Test
  void importerReadsEveryCompiledClass() throws IOException {
    assertThat(NODE.stream().filter(each -> each.getPackageName().startsWith(ROOT)).count())
        .isEqualTo(compiledClasses())
        .isPositive();
  }

  @Test
  void everyPackageIsListedInArchitecture() {
    onlyKnownPackages(ROOT).check(NODE);
  }

  /** A package must be understandable without reading the whole node first. */
  @Test
  void packagesAreFreeOfCycles() {
    freeOfCycles(ROOT).check(NODE);
    topLevelFreeOfCycles(ROOT).check(NODE);
  }

  @TestFactory
  Stream<DynamicTest> onlyOwnersDependOnLibrary() {
    return LIBRARIES.stream()
        .map(library ->
            DynamicTest.dynamicTest(library.name(), () -> onlyOwners(ROOT, library).check(NODE)));
  }

  @TestFactory
  Stream<DynamicTest> packageHasNoForbiddenDependencies() {
    return forbiddenDependencyRules(ROOT, NODE).stream()
        .map(rule -> DynamicTest.dynamicTest(rule.getDescription(), () -> rule.check(NODE)));
  }

  @Test
  void noPackageDependsOnWiring() {
    wiringIsOnTop(ROOT).check(NODE);
    mainIsOnTop(ROOT).check(NODE);
  }

  @Test
  void raftStorageAndTransportAreInternal() {
    raftInternalsAreHidden(ROOT).check(NODE);
  }

  @Test
  void onePlanDividesTheHeap() {
    onlyPlanReadsHeapSize().check(NODE);
    planIsPassedIn(ROOT).check(NODE);
  }

  @Test
  void everyListenerLimitsItsConnections() {
    onlyLimitedClassesListen().check(NODE);
  }

  /** Verifies that each rule can fail by running it against a small fixture that violates it. */
  @Test
  void rulesDetectViolations() throws URISyntaxException {
    String root = "io.flotilla.architecture.fixture";
    // Import from this module only: the state machine's tests are also on the class path and have
    // their own fixture.
    URI here = ArchitectureTest.class.getProtectionDomain().getCodeSource().getLocation().toURI();
    JavaClasses fixture =
        new ClassFileImporter().importPath(Path.of(here).resolve(root.replace('.', '/')));

    assertThat(LIBRARIES)
        .allMatch(library -> onlyOwners(root, library).evaluate(fixture).hasViolation());
    assertThat(forbiddenDependencyRules(root, fixture))
        .hasSize(2)
        .allMatch(rule -> rule.evaluate(fixture).hasViolation());
    assertThat(
            List.of(
                freeOfCycles(root),
                topLevelFreeOfCycles(root),
                wiringIsOnTop(root),
                mainIsOnTop(root),
                raftInternalsAreHidden(root),
                onlyPlanReadsHeapSize(),
                onlyLimitedClassesListen(),
                planIsPassedIn(root)))
        .allMatch(rule -> rule.evaluate(fixture).hasViolation());
    assertThat(onlyKnownPackages("io.flotilla.architecture").evaluate(fixture).hasViolation())
        .isTrue();
  }

  private static ArchRule onlyKnownPackages(String root) {
    List<String> known = new ArrayList<>(PACKAGES.stream().map(each -> root + "." + each).toList());
    known.add(root);
    return classes()
        .that(resideInAPackage(root + ".."))
        .should()
        .resideInAnyPackage(known.toArray(String[]::new))
        .because("every node package must be listed in docs/architecture.md")
        .allowEmptyShould(false);
  }

  private static ArchRule onlyOwners(String root, Library library) {
    String[] owners = withSubpackages(root, library.owners()).toArray(String[]::new);
    return noClasses()
        .that(resideInAPackage(root + ".."))
        .and()
        .resideOutsideOfPackages(owners)
        .should()
        .dependOnClassesThat(resideInAnyPackage(library.packages().toArray(String[]::new)))
        .because(library.name() + " stays in " + library.owners())
        .allowEmptyShould(false);
  }

  /** Returns one rule for each package that currently exists. */
  private static List<ArchRule> forbiddenDependencyRules(String root, JavaClasses classes) {
    return forbiddenDependencies(root).stream()
        .filter(forbidden ->
            classes.stream().anyMatch(each -> resideInAPackage(within(root, forbidden)).test(each)))
        .<ArchRule>map(forbidden ->
            noClasses()
                .that(resideInAPackage(within(root, forbidden)))
                .should()
                .dependOnClassesThat(
                    resideInAnyPackage(forbidden.targets().toArray(String[]::new))
                        .and(not(resideInAPackage(within(root, forbidden)))))
                .allowEmptyShould(false))
        .toList();
  }

  private static String within(String root, ForbiddenDependencies forbidden) {
    return root + "." + forbidden.source() + "..";
  }

  private static List<String> withSubpackages(String root, List<String> packages) {
    return packages.stream().map(each -> root + "." + each + "..").toList();
  }

  /** Treats each subpackage as a package of its own. */
  private static ArchRule freeOfCycles(String root) {
    return slices().matching(root + ".(**)").should().beFreeOfCycles();
  }

  /** Treats each subpackage as a part of its parent. */
  private static ArchRule topLevelFreeOfCycles(String root) {
    return slices().matching(root + ".(*)..").should().beFreeOfCycles();
  }

  private static DescribedPredicate<JavaClass> wiring(String root) {
    return resideInAnyPackage(withSubpackages(root, WIRING).toArray(String[]::new));
  }

  private static ArchRule wiringIsOnTop(String root) {
    return noClasses()
        .that(resideInAPackage(root + ".*..").and(not(wiring(root))))
        .should()
        .dependOnClassesThat(wiring(root))
        .because("the wiring starts and stops the other packages, which must not depend on it")
        .allowEmptyShould(false);
  }

  private static ArchRule raftInternalsAreHidden(String root) {
    DescribedPredicate<JavaClass> exported =
        DescribedPredicate.describe(
            "PinnedSnapshot or RaftLinks",
            type ->
                belongToAnyOf(PinnedSnapshot.class, RaftLinks.class)
                    .test(type.getBaseComponentType()));
    return noClasses()
        .that(
            resideInAPackage(root + "..")
                .and(not(resideInAPackage(root + ".raft..")))
                .and(not(wiring(root))))
        .should()
        .dependOnClassesThat(
            resideInAnyPackage(root + ".raft.storage..", root + ".raft.transport..")
                .and(not(exported)))
        .because("their other classes are public only for raft and the wiring")
        .allowEmptyShould(false);
  }

  /** The classes in the second line only test whether a port is free. */
  private static ArchRule onlyLimitedClassesListen() {
    return noClasses()
        .that()
        .haveNameNotMatching(
            ".*[.](EventLoops|RespServer|PeerMesh|AdminServer|GrpcTls|GrpcListener|HttpEndpoint"
                + "|RaftHost|ResourceStack|FreePort|AotTrainingRun|ReloadingSslContext[$].*)")
        .should()
        .dependOnClassesThat()
        .haveNameMatching(".*(ServerSocket|ServerSocketChannel|ServerBootstrap|ServerBuilder)")
        .orShould()
        .dependOnClassesThat()
        .areAssignableTo(HttpServer.class)
        .because("a listener needs a share in DescriptorPlan, and a port in OpenFilesTest");
  }

  /** The other exceptions report the size, or compare it with a JVM flag. */
  private static ArchRule onlyPlanReadsHeapSize() {
    return noClasses()
        .that()
        .haveNameNotMatching(
            ".*[.](HeapPlan|HeapStats|JvmDescription|LocalStatusHandler|StartupLog|G1Collector)")
        .should()
        .callMethod(Runtime.class, "maxMemory")
        .because("a limit that depends on the heap is a HeapShare");
  }

  /** The exceptions hold none of a node's accounts, apart from a pool that Ratis creates. */
  private static ArchRule planIsPassedIn(String root) {
    return noClasses()
        .that(not(wiring(root)))
        .and()
        .haveNameNotMatching(
            ".*[.](PackedEntryCaches|ParallelReplays|Prefetcher|ValueLimits|FrameLink|DivergenceDetector)")
        .should()
        .callMethod(HeapPlan.class, "ofProcess")
        .because("tests give components a smaller plan");
  }

  private static ArchRule mainIsOnTop(String root) {
    return noClasses()
        .that(resideInAPackage(root + ".*.."))
        .should()
        .dependOnClassesThat(resideInAPackage(root))
        .because("Main is the entry point of the process")
        .allowEmptyShould(false);
  }

  /**
   * Counts the compiled class files, including package-info, to detect an importer that read
   * nothing.
   */
  private static long compiledClasses() throws IOException {
    try (var files = Files.walk(Path.of("target", "classes", "io", "flotilla", "node"))) {
      return files.filter(file -> file.toString().endsWith(".class")).count();
    }
  }
}
