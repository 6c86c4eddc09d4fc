package io.flotilla.architecture;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.lang.ArchRule;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Enforces the package table in docs/architecture.md.
 *
 * <p>The table lists layers from basic types to the entry point; a package may depend only on
 * packages listed before it. The rules are derived from the table and the packages that actually
 * exist, so a package added later is checked against its layer, and a package without a layer fails
 * until it is assigned one.
 */
final class ArchitectureTest {
  private static final String ROOT = "io.flotilla.statemachine";

  /** The layers of the table, from basic types to the entry point. */
  private static final List<String> LAYERS =
      List.of(
          "ids",
          "bytes",
          "reply",
          "datatypes",
          "expiry",
          "keyspace",
          "rdb",
          "command",
          "settings",
          "acl",
          "scripting",
          "blocking",
          "modules",
          "commands",
          "log",
          "snapshot",
          "metadata",
          "transactions",
          "changes",
          "apply",
          "coordinator",
          "archive");

  /** Dependencies that are forbidden although the target is listed earlier. */
  private static final Map<String, List<String>> FORBIDDEN_DEPENDENCIES =
      Map.of(
          "datatypes", List.of("reply"),
          "keyspace", List.of("reply"),
          "rdb", List.of("reply", "keyspace"),
          "scripting", List.of("keyspace"),
          "log", List.of("keyspace"),
          "metadata", List.of("keyspace"));

  /** The only allowed dependencies of the state machine. The scripting package is exempt. */
  private static final String[] ALLOWED_PACKAGES = {
    "java..",
    "io.flotilla.statemachine..",
    "io.flotilla.proto..",
    "com.google.protobuf..",
    "com.google.re2j..",
    "com.dynatrace.hash4j.hashing..",
    "org.jspecify.."
  };

  private static final JavaClasses MAIN_CLASSES =
      new ClassFileImporter().importPath(Path.of("target", "classes"));

  @Test
  void importerReadsAllCompiledClasses() throws IOException {
    assertThat(MAIN_CLASSES.stream().filter(each -> each.getPackageName().startsWith(ROOT)).count())
        .isEqualTo(compiledClasses())
        .isPositive();
  }

  @Test
  void everyClassBelongsToLayer() {
    everyClassInLayer(ROOT).check(MAIN_CLASSES);
  }

  @Test
  void packagesDependOnlyOnEarlierLayers() {
    layeringRules(ROOT, MAIN_CLASSES).forEach(rule -> rule.check(MAIN_CLASSES));
  }

  /** Also covers the subpackages of one layer, which the layering rules do not order. */
  @Test
  void packagesAreFreeOfCycles() {
    slices().matching(ROOT + ".(**)").should().beFreeOfCycles().check(MAIN_CLASSES);
  }

  @Test
  void commandGroupsAreIndependent() {
    independentCommandGroups(ROOT).check(MAIN_CLASSES);
  }

  @Test
  void dependsOnlyOnJdkProtobufAndHash4j() {
    noExternalDependenciesOutsideScripting(ROOT, ALLOWED_PACKAGES).check(MAIN_CLASSES);
  }

  /** Verifies that each rule can fail, using a small fixture that violates it. */
  @Test
  void rulesDetectViolations() {
    String root = "io.flotilla.architecture.fixture";
    JavaClasses fixture = new ClassFileImporter().importPackages(root);

    assertThatThrownBy(() -> layeringRules(root, fixture).forEach(rule -> rule.check(fixture)))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("LooksDown");
    assertThatThrownBy(() -> independentCommandGroups(root).check(fixture))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("SetsThatUseLists");
    assertThatThrownBy(() -> everyClassInLayer("io.flotilla.architecture").check(fixture))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("LooksDown");
    assertThatThrownBy(
            () -> noExternalDependenciesOutsideScripting(root, ALLOWED_PACKAGES).check(fixture))
        .isInstanceOf(AssertionError.class)
        .hasMessageContaining("LooksDown");
  }

  private static List<ArchRule> layeringRules(String root, JavaClasses classes) {
    List<ArchRule> rules = new ArrayList<>();
    for (int layer = 0; layer < LAYERS.size(); layer++) {
      String name = LAYERS.get(layer);
      if (classes.stream().noneMatch(each -> inLayer(each, root, name))) {
        continue;
      }
      List<String> forbidden = new ArrayList<>(LAYERS.subList(layer + 1, LAYERS.size()));
      forbidden.addAll(FORBIDDEN_DEPENDENCIES.getOrDefault(name, List.of()));
      if (forbidden.isEmpty()) {
        continue;
      }
      rules.add(
          noClasses()
              .that(resideInAnyPackage(root + "." + name + ".."))
              .should()
              .dependOnClassesThat(resideInAnyPackage(packagePatterns(root, forbidden)))
              .because(
                  "a package may depend only on packages listed before it in docs/architecture.md")
              .allowEmptyShould(false));
    }
    return rules;
  }

  private static ArchRule everyClassInLayer(String root) {
    return classes()
        .that(resideInAnyPackage(root + ".."))
        .should()
        .resideInAnyPackage(packagePatterns(root, LAYERS))
        .because("every package must be listed in LAYERS and in docs/architecture.md")
        .allowEmptyShould(false);
  }

  private static ArchRule independentCommandGroups(String root) {
    return slices()
        .matching(root + ".commands.(*)..")
        .should()
        .notDependOnEachOther()
        .allowEmptyShould(true);
  }

  private static ArchRule noExternalDependenciesOutsideScripting(
      String root, String... allowedPackages) {
    return noClasses()
        .that(resideInAnyPackage(root + ".."))
        .and(resideOutsideOfPackages(root + ".scripting.."))
        .should()
        .dependOnClassesThat(
            not(resideInAnyPackage(allowedPackages))
                .as("reside outside of %s", List.of(allowedPackages)))
        .allowEmptyShould(false);
  }

  private static String[] packagePatterns(String root, List<String> layers) {
    return layers.stream().map(layer -> root + "." + layer + "..").toArray(String[]::new);
  }

  private static boolean inLayer(JavaClass each, String root, String layer) {
    String packagePrefix = each.getPackageName() + ".";
    return packagePrefix.startsWith(root + "." + layer + ".");
  }

  /** Counts all class files, including package-info, to detect an importer that read nothing. */
  private static long compiledClasses() throws IOException {
    try (var files = Files.walk(Path.of("target", "classes", "io", "flotilla", "statemachine"))) {
      return files.filter(file -> file.toString().endsWith(".class")).count();
    }
  }
}
