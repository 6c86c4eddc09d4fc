/** Runs Flotilla in a container for the tests of an application (docs/testcontainers.md). */
@NullMarked
package io.flotilla.testcontainers;

import org.jspecify.annotations.NullMarked;
