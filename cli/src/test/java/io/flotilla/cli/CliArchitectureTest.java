package io.flotilla.cli;

import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Checks the dependencies between the CLI's packages. */
@Tag("slow")
final class CliArchitectureTest {
  @Test
  void packagesAreFreeOfCycles() {
    JavaClasses cli =
        new ClassFileImporter()
            .withImportOption(new ImportOption.DoNotIncludeTests())
            .importPackages("io.flotilla.cli");
    // The pattern starts above the root package so that the root package is a slice too.
    slices().matching("io.flotilla.(**)").should().beFreeOfCycles().check(cli);
  }
}
