package io.flotilla.search;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Enforces the order of the packages in this module's {@code package-info}. */
final class SearchPackagesTest {
  private static final List<String> ORDER =
      Stream.of(
              "common expression schema document index match query aggregate request replica"
                  .split(" "))
          .map("io.flotilla.search."::concat)
          .toList();

  private final JavaClasses classes =
      new ClassFileImporter()
          .withImportOption(new ImportOption.DoNotIncludeTests())
          .importPackages(ORDER);

  @Test
  void packagesDependOnlyOnEarlierOnes() {
    for (int i = 1; i < ORDER.size(); i++) {
      forbid(ORDER.subList(0, i), ORDER.get(i));
    }
  }

  @Test
  void definitionsAreParsedWithoutLucene() {
    forbid(ORDER.subList(0, ORDER.indexOf("io.flotilla.search.document")), "org.apache.lucene..");
  }

  private void forbid(List<String> packages, String dependency) {
    noClasses()
        .that()
        .resideInAnyPackage(packages.toArray(String[]::new))
        .should()
        .dependOnClassesThat()
        .resideInAPackage(dependency)
        .check(classes);
  }
}
