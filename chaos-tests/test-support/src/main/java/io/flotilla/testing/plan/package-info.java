/** Assigns test classes to tiers and CI shares by their recorded durations (decision 0024). */
@NullMarked
package io.flotilla.testing.plan;

import org.jspecify.annotations.NullMarked;
