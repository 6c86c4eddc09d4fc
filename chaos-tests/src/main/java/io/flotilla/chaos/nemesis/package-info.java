/** The nemesis: faults, their targets, and how they are healed. */
@NullMarked
package io.flotilla.chaos.nemesis;

import org.jspecify.annotations.NullMarked;
